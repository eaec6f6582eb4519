//! Creates, changes and releases one server. `server_plan` decides which of these a change needs.

use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use serde_json::{Map, Value as Json, json};
use uuid::Uuid;

use super::server_plan::{self, DIGEST_PREFIX, SCHEMA};
use crate::{
    api::{Api, unless_gone},
    error::{Error, Result},
    object::{Object, items},
    plan::{Change, Plan},
    resource::{Readiness, Resource, describe_state},
    schema::Attribute,
};

const PATH: &str = "servers";
const CREATED_WITH: &[&str] = &["name", "type", "vpc", "placement_group", "same", "image", "user_data", "ssh_keys"];
const PATCHED: &[&str] = &["security_group", "partition", "labels", "protected"];

#[derive(Default)]
pub(super) struct Server {
    /// A host that this run has released is free only after its wipe, so a lack of hosts is then worth waiting for.
    has_released_host: AtomicBool,
}

#[async_trait]
impl Resource for Server {
    fn type_name(&self) -> &'static str {
        "rackgate_server"
    }

    fn schema(&self) -> &'static [Attribute] {
        SCHEMA
    }

    fn validate(&self, config: &Object) -> Result<()> {
        // The site shows these by name, so an id would look like a change in every plan.
        for attribute in ["vpc", "partition"] {
            if Uuid::try_parse(config.text(attribute)).is_ok() {
                return Err(Error::invalid(attribute, "must be a `name`, not an id"));
            }
        }
        Ok(())
    }

    fn review_update(&self, plan: &mut Plan) -> Result<()> {
        server_plan::review(plan)
    }

    fn review_deletion(&self, prior: &Object) -> Result<()> {
        server_plan::check_unprotected(prior)
    }

    fn readiness(&self, shown: &Object) -> Readiness {
        match shown.text("state") {
            // A stopped server is as its tenant wants it, and no wait would start it.
            "ready" | "stopped" => Readiness::Ready,
            "failed" | "invalid" => Readiness::Failed(describe_state(shown)),
            _ => Readiness::Pending(describe_state(shown)),
        }
    }

    async fn read(&self, api: &Api, id: &str) -> Result<Option<Object>> {
        match api.get(&[PATH, id]).await? {
            Some(server) if matches!(server.text("state"), "terminating" | "terminated") => Ok(None),
            found => Ok(found.map(to_attributes)),
        }
    }

    async fn create(&self, api: &Api, planned: &Object) -> Result<Object> {
        let mut body = planned.body(&[CREATED_WITH, PATCHED].concat());
        // Without an id of its own, the request would return the server that an equal request has created.
        body.insert("request_id".to_owned(), Uuid::new_v4().to_string().into());
        let mut wait = api.wait();
        let created = loop {
            match api.post(&[PATH], body.clone()).await {
                Err(error) if error.has_reason("no_capacity") && self.has_released_host.load(Ordering::Relaxed) => {
                    wait.pause(error.to_string()).await?;
                }
                decided => break decided?,
            }
        };
        let server = items(created.get("servers")).first().ok_or(Error::Incomplete("the server"))?;
        Ok(to_attributes(server.clone().into()))
    }

    async fn update(&self, api: &Api, change: &Change) -> Result<Object> {
        // The reinstallation comes first, because the patch may protect the server.
        if change.changes("reinstallations") {
            api.post(&[PATH, change.id(), "reinstall"], reinstallation(change)).await?;
        }
        let body = patch(change);
        if body.is_empty() {
            return self.read(api, change.id()).await?.ok_or_else(|| Error::Missing(change.id().to_owned()));
        }
        api.patch(&[PATH, change.id()], body).await.map(to_attributes)
    }

    async fn delete(&self, api: &Api, id: &str, fault: Option<&str>) -> Result<()> {
        if let Some(fault) = fault {
            unless_gone(api.post(&[PATH, id, "return-broken"], json!({"summary": fault})).await)?;
        } else {
            api.delete(&[PATH, id]).await?;
        }
        self.has_released_host.store(true, Ordering::Relaxed);

        // Until it is gone, the server counts for the quota and holds its VPC.
        let mut wait = api.wait();
        while let Some(server) = api.get(&[PATH, id]).await? {
            wait.pause(describe_state(&server)).await?;
        }
        Ok(())
    }
}

fn reinstallation(change: &Change) -> Map<String, Json> {
    let mut body = change.planned.body(&["image", "ssh_keys"]);
    body.insert("remove_ssh_keys".to_owned(), items(change.planned.get("ssh_keys")).is_empty().into());
    // Unchanged user data is left out, since the state of an imported server has only its digest.
    body.extend(change.planned.body(&change.changed(&["user_data"])));
    body
}

fn patch(change: &Change) -> Map<String, Json> {
    let mut body = change.planned.body(&change.changed(PATCHED));
    if change.changes("labels") {
        let former_keys = change.prior.get("labels").as_object().into_iter().flat_map(Map::keys);
        let removed = former_keys.filter(|key| change.planned.get("labels").get(key).is_none());
        body.insert("remove_labels".to_owned(), removed.cloned().collect());
    }
    body
}

fn to_attributes(mut server: Object) -> Object {
    let user_data = match server.text("user_data_sha256") {
        "" => String::new(),
        digest => format!("{DIGEST_PREFIX}{digest}"),
    };
    server.set("user_data", user_data);
    server.set("installed_ssh_keys", server.get("ssh_keys").clone());
    server
}
