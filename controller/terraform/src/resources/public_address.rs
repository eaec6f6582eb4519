//! A public address. `attachment` routes it to a server.

use async_trait::async_trait;

use crate::{
    api::Api,
    check::{Run, Step},
    error::{Error, Result},
    object::Object,
    plan::Change,
    resource::{ID, NAME, Resource, with_name_as_id},
    schema::{
        Attribute,
        Mode::{Output, SiteDefault},
        Type::Text,
    },
};

pub(super) const PATH: &str = "public-addresses";
const SCHEMA: &[Attribute] = &[
    ID,
    NAME.replacing(),
    Attribute::new("pool", Text, SiteDefault, "May be left out if the site has one pool.").replacing(),
    Attribute::new("address", Text, Output, "The IPv4 address."),
];

pub(super) struct PublicAddress;

#[async_trait]
impl Resource for PublicAddress {
    fn type_name(&self) -> &'static str {
        "rackgate_public_address"
    }

    fn schema(&self) -> &'static [Attribute] {
        SCHEMA
    }

    async fn check(&self, api: &Api, _run: &Run, step: Step<'_>, config: &Object) -> Result<Option<String>> {
        if config.is_unknown("pool") {
            return Ok(None);
        }
        match api.check("public_address", config.body(&["name", "pool"])).await {
            // The predecessor is given back first.
            Err(refusal) if refusal.has_reason("quota_exceeded") && !matches!(step, Step::Creation) => Ok(None),
            answer => answer,
        }
    }

    async fn read(&self, api: &Api, id: &str) -> Result<Option<Object>> {
        Ok(api.get(&[PATH, id]).await?.map(with_name_as_id))
    }

    async fn create(&self, api: &Api, planned: &Object) -> Result<Object> {
        api.post(&[PATH], planned.body(&["name", "pool"])).await.map(with_name_as_id)
    }

    async fn update(&self, _api: &Api, _change: &Change) -> Result<Object> {
        Err(Error::Protocol("an update of an address, although every change replaces it"))
    }

    async fn delete(&self, api: &Api, id: &str, _fault: Option<&str>) -> Result<()> {
        api.delete(&[PATH, id]).await
    }
}
