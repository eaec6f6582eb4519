//! Routes a public address to a server.
//!
//! This is a resource of its own, so that a server's user data can name the address without a circle of dependencies,
//! and so that a failed attachment does not make OpenTofu replace the address.

use std::{net::Ipv4Addr, time::Instant};

use async_trait::async_trait;
use serde_json::json;
use uuid::Uuid;

use super::public_address::PATH;
use crate::{
    api::{Api, unless_gone},
    error::{Error, Result},
    object::Object,
    plan::Change,
    resource::{ID, LAG_PATIENCE, Readiness, Resource, describe_state, with_name_as_id},
    schema::{
        Attribute,
        Mode::{Output, Required, Status},
        Type::Text,
    },
};

const SCHEMA: &[Attribute] = &[
    ID,
    Attribute::new("address", Text, Required, "The `address` of a public address.").replacing(),
    Attribute::new("server_id", Text, Required, "The `id` of a server with a security group.").awaited(),
    Attribute::new("name", Text, Output, "The name of the public address."),
    Attribute::new("state", Text, Status, "`pending`, `attached` or `failed`."),
];

pub(super) struct Attachment;

#[async_trait]
impl Resource for Attachment {
    fn type_name(&self) -> &'static str {
        "rackgate_address_attachment"
    }

    fn schema(&self) -> &'static [Attribute] {
        SCHEMA
    }

    /// A name outlives a replacement, so with names a plan would not attach the address again.
    fn validate(&self, config: &Object) -> Result<()> {
        if config.get("address").as_str().is_some_and(|address| address.parse::<Ipv4Addr>().is_err()) {
            return Err(Error::invalid("address", "must be the IPv4 `address`, not its name"));
        }
        if config.get("server_id").as_str().is_some_and(|id| Uuid::try_parse(id).is_err()) {
            return Err(Error::invalid("server_id", "must be a server's `id`, not its name"));
        }
        Ok(())
    }

    fn readiness(&self, shown: &Object) -> Readiness {
        match shown.text("state") {
            "attached" => Readiness::Ready,
            "failed" => Readiness::Failed(describe_state(shown)),
            _ if shown.is_true("awaits_former_server") => Readiness::Lagging(describe_state(shown)),
            _ => Readiness::Pending(describe_state(shown)),
        }
    }

    async fn read(&self, api: &Api, id: &str) -> Result<Option<Object>> {
        match api.get(&[PATH, id]).await? {
            Some(address) if address.text("server_id").is_empty() => Ok(None),
            found => Ok(found.map(with_name_as_id)),
        }
    }

    async fn create(&self, api: &Api, planned: &Object) -> Result<Object> {
        // The site would take the address from its server, which the plan has not shown.
        if let Some(existing) = self.read(api, planned.text("address")).await? {
            let fault = format!("is attached to `{}` already: detach or import it", existing.text("server"));
            return Err(Error::invalid("address", fault));
        }
        attach(api, planned).await
    }

    async fn update(&self, api: &Api, change: &Change) -> Result<Object> {
        attach(api, &change.planned).await
    }

    async fn delete(&self, api: &Api, id: &str, _fault: Option<&str>) -> Result<()> {
        unless_gone(api.post(&[PATH, id, "detach"], json!({})).await)?;
        // The site keeps the address from other tenants until the former server's network has confirmed its end.
        let mut wait = api.wait();
        let began = Instant::now();
        while let Some(address) = api.get(&[PATH, id]).await?
            && address.text("state") == "pending"
            && began.elapsed() < LAG_PATIENCE
        {
            wait.pause(describe_state(&address)).await?;
        }
        Ok(())
    }
}

async fn attach(api: &Api, planned: &Object) -> Result<Object> {
    let body = json!({"server": planned.get("server_id")});
    api.post(&[PATH, planned.text("address"), "attach"], body).await.map(with_name_as_id)
}
