//! A public address. `attachment` routes it to a server.

use async_trait::async_trait;
use reqwest::StatusCode;

use crate::{
    api::Api,
    check::{Run, Step},
    error::{Error, Result},
    object::{Object, text},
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

impl PublicAddress {
    /// The site checks one new address at a time, and does not know of the plan's others.
    async fn check_quota_for_all(&self, api: &Api, run: &Run) -> Result<()> {
        let more = run.count_created(self.type_name()).saturating_sub(run.count_given_up(self.type_name()));
        if more < 2 {
            return Ok(());
        }
        let tenant = api.get(&["tenants", &api.owner().tenant]).await?.ok_or(Error::Incomplete("the tenant"))?;
        let quota = tenant.get("public_address_quota").as_u64().unwrap_or_default();
        // During an apply, the site has some of the new addresses already.
        let existing = api.list(PATH, "public_addresses").await?;
        let former = existing.iter().filter(|address| !run.will_create_anew(self.type_name(), text(&address["name"])));
        let wanted = (former.count() + more) as u64;
        if wanted <= quota {
            return Ok(());
        }
        let message = format!("the plan needs {wanted} public addresses, and the tenant may have {quota}");
        Err(Error::Refused { status: StatusCode::CONFLICT, reason: "quota_exceeded".to_owned(), message })
    }
}

#[async_trait]
impl Resource for PublicAddress {
    fn type_name(&self) -> &'static str {
        "rackgate_public_address"
    }

    fn schema(&self) -> &'static [Attribute] {
        SCHEMA
    }

    async fn check(&self, api: &Api, run: &Run, step: Step<'_>, config: &Object) -> Result<Option<String>> {
        if config.is_unknown("pool") {
            return Ok(None);
        }
        let answer = match api.check("public_address", config.body(&["name", "pool"])).await {
            // The predecessor is given back first.
            Err(refusal) if refusal.has_reason("quota_exceeded") && !matches!(step, Step::Creation) => return Ok(None),
            answer if !matches!(step, Step::Creation) => return answer,
            Ok(warning) => self.check_quota_for_all(api, run).await.map(|()| warning),
            refused => refused,
        };
        run.judge_beside_successors(&format!("the public address `{}`", config.text("name")), answer)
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
