//! An InfiniBand partition.

use async_trait::async_trait;
use serde_json::json;

use crate::{
    api::Api,
    check::{Run, Step},
    error::{Error, Result},
    object::Object,
    plan::Change,
    resource::{ID, NAME, Resource},
    schema::{Attribute, Mode::Output, Type::Text},
};

const PATH: &str = "ib-partitions";
const SCHEMA: &[Attribute] = &[ID, NAME, Attribute::new("pkey", Text, Output, "Its key, such as `0x100`.")];

pub(super) struct Partition;

#[async_trait]
impl Resource for Partition {
    fn type_name(&self) -> &'static str {
        "rackgate_partition"
    }

    fn schema(&self) -> &'static [Attribute] {
        SCHEMA
    }

    async fn check(&self, api: &Api, _run: &Run, step: Step<'_>, config: &Object) -> Result<Option<String>> {
        match api.check("partition", json!({"config": config.body(&["name"])})).await {
            // A renamed partition takes no further key.
            Err(refusal) if refusal.has_reason("limit_reached") && !matches!(step, Step::Creation) => Ok(None),
            answer => answer,
        }
    }

    async fn read(&self, api: &Api, id: &str) -> Result<Option<Object>> {
        match api.get(&[PATH, id]).await? {
            Some(partition) if partition.get("status")["state"] == "TERMINATING" => Ok(None),
            found => Ok(found.map(to_attributes)),
        }
    }

    async fn create(&self, api: &Api, planned: &Object) -> Result<Object> {
        api.post(&[PATH], json!({"config": planned.body(&["name"])})).await.map(to_attributes)
    }

    async fn update(&self, api: &Api, change: &Change) -> Result<Object> {
        // A PUT also replaces the description and the labels, which are not the provider's.
        let path = [PATH, change.id()];
        let current = api.get(&path).await?.ok_or_else(|| Error::Missing(change.id().to_owned()))?;
        let mut metadata = current.get("metadata").as_object().cloned().unwrap_or_default();
        metadata.extend(change.planned.body(&["name"]));
        let body = json!({"metadata": metadata, "if_version_match": current.get("config_version")});
        api.put(&path, body).await.map(to_attributes)
    }

    async fn delete(&self, api: &Api, id: &str, _fault: Option<&str>) -> Result<()> {
        api.delete(&[PATH, id]).await
    }
}

fn to_attributes(partition: Object) -> Object {
    Object::from(json!({
        "id": partition.get("id")["value"],
        "name": partition.get("metadata")["name"],
        "pkey": partition.get("status")["pkey"],
    }))
}
