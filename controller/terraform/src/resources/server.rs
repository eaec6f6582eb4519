//! Creates, changes and releases one server. `server_plan` decides which of these a change needs.

use std::{
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use async_trait::async_trait;
use serde_json::{Map, Value as Json, json};
use uuid::Uuid;

use super::{
    releases::Releases,
    reservations::warn_of_ending,
    server_check::PlannedServers,
    server_plan::{self, DIGEST_PREFIX, SCHEMA},
    shortage::with_way_out,
    successors::Successors,
};
use crate::{
    api::{Api, is_shortage, unless_gone},
    check::{Run, Step},
    error::{Error, Result},
    object::{Object, items},
    plan::{Change, Plan, Warning},
    resource::{Readiness, Resource, describe_state},
    schema::Attribute,
};

const PATH: &str = "servers";
const CREATED_WITH: &[&str] =
    &["name", "type", "vpc", "placement_group", "placement_group_size", "same", "image", "user_data", "ssh_keys"];
const PATCHED: &[&str] = &["security_group", "partition", "labels", "protected"];

/// A creation waits until no server has been released for so long. Otherwise the first successor in a placement group
/// would join members that are about to go.
const QUIET_TIME: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct Server {
    planned: PlannedServers,
    successors: Successors,
    releases: Mutex<Releases>,
}

impl Server {
    fn releases(&self) -> MutexGuard<'_, Releases> {
        self.releases.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn has_just_released(&self) -> bool {
        self.releases().has_any_within(QUIET_TIME)
    }

    /// OpenTofu creates a resource while it deletes others. So a shortage counts only if no release follows it, and
    /// if it is still there after a pause: a host that has just been wiped can be withheld for a moment.
    async fn create_after_releases(&self, api: &Api, planned: &Object) -> Result<Object> {
        let request = creation(planned);
        let compose = || {
            let mut body = request.clone();
            if let Some(former) = self.releases().predecessor_of(planned) {
                body.insert("replaces".to_owned(), former.into());
            }
            let check = json!({"request": body});
            (body.into(), check)
        };
        let whole_request = Json::from(request.clone());
        let leave_room = || self.successors.leave_room(api, &whole_request);
        let mut wait = api.wait();
        let mut was_short = false;
        loop {
            while self.has_just_released() {
                wait.pause("other servers are being released".to_owned()).await?;
            }
            let began = Instant::now();
            let answer = api.post_when_admitted(PATH, "servers", compose, leave_room).await;
            let shortage = match answer {
                Err(refusal) if is_shortage(&refusal) => refusal,
                decided => return decided,
            };
            wait.lengthen_next_pause(QUIET_TIME);
            wait.pause(shortage.to_string()).await?;
            let is_quiet = !self.releases().has_any_within(began.elapsed());
            if is_quiet && was_short {
                return Err(with_way_out(
                    shortage,
                    &format!("The site has no room for `{}` now.", planned.text("name")),
                ));
            }
            was_short = is_quiet;
        }
    }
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

    fn review_creation(&self, config: &Object) -> Result<()> {
        server_plan::check_placement(config)
    }

    async fn check(&self, api: &Api, run: &Run, step: Step<'_>, config: &Object) -> Result<Option<String>> {
        self.planned.check(api, run, step, config, creation(config)).await
    }

    async fn warn_of_replacement(&self, api: &Api, prior: &Object) -> Result<Option<Warning>> {
        warn_of_ending(api, prior).await
    }

    fn note_deletion(&self, prior: &Object) {
        self.planned.note_release(prior.text("id"));
    }

    fn describe_successor(&self, config: &Object) -> Json {
        let mut successor = config.body(&["name", "placement_group", "same"]);
        let (check, others) = self.planned.accepted_check(config.text("name"));
        successor.insert("check".to_owned(), check);
        successor.insert("others".to_owned(), others);
        successor.into()
    }

    async fn admit_successor(&self, api: &Api, id: &str, successor: Object) -> Result<()> {
        // A successor whose name is not known yet has no check.
        if successor.get("check").is_object() {
            self.successors.admit(api, id, successor.get("check"), successor.get("others")).await?;
        }
        self.releases().note_successor(id, successor);
        Ok(())
    }

    fn review_keeping(&self, run: &Run, prior: &Object) -> Result<()> {
        let vpc = prior.text("vpc");
        if run.will_replace("rackgate_vpc", vpc) {
            return Err(Error::Contradiction(format!(
                "the plan replaces the VPC `{vpc}`, but no change of its instance `{}` replaces that too: give the VPC \
                 a new name, so that its instances are replaced with it",
                prior.text("name")
            )));
        }
        Ok(())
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
        let created = self.create_after_releases(api, planned).await;
        self.planned.note_created(planned.text("name"));
        self.successors.note_created(planned.text("name"));
        let created = created?;
        let server = items(created.get("servers")).first().ok_or(Error::Incomplete("the server"))?;
        Ok(to_attributes(server.clone().into()))
    }

    async fn finish_ready(&self, api: &Api, created: &Object) -> Result<()> {
        if created.is_true("protected") {
            api.patch(&[PATH, created.text("id")], created.body(&["protected"])).await?;
        }
        Ok(())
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
        let released = api.get(&[PATH, id]).await?;
        if let Some(fault) = fault {
            unless_gone(api.post(&[PATH, id, "return-broken"], json!({"summary": fault})).await)?;
        } else {
            api.delete(&[PATH, id]).await?;
        }
        // The site finishes the release by itself, and the server stands in nobody's way meanwhile.
        self.releases().note(id, released.as_ref());
        Ok(())
    }
}

/// Returns the request for a new server. That is protected only once it works, so that a tainted one can be replaced.
fn creation(planned: &Object) -> Map<String, Json> {
    let mut body = planned.body(&[CREATED_WITH, PATCHED].concat());
    body.remove("protected");
    if planned.text("placement_group").is_empty() {
        body.remove("placement_group_size");
    }
    // Without an id of its own, the request would return the server that an equal request has created.
    body.insert("request_id".to_owned(), Uuid::new_v4().to_string().into());
    body
}

fn keys_of(planned: &Object) -> Map<String, Json> {
    let mut body = planned.body(&["ssh_keys"]);
    body.insert("remove_ssh_keys".to_owned(), items(planned.get("ssh_keys")).is_empty().into());
    body
}

fn reinstallation(change: &Change) -> Map<String, Json> {
    let mut body = keys_of(&change.planned);
    body.extend(change.planned.body(&["image"]));
    // The state of an imported server has only the digest of its user data, which the site then keeps.
    if !change.planned.text("user_data").starts_with(DIGEST_PREFIX) {
        body.insert("user_data".to_owned(), change.planned.text("user_data").into());
    }
    body
}

fn patch(change: &Change) -> Map<String, Json> {
    let mut body = change.planned.body(&change.changed(PATCHED));
    if change.changes("ssh_keys") && !change.changes("reinstallations") {
        body.insert("next_system".to_owned(), keys_of(&change.planned).into());
    }
    if change.changes("placement_group_size") && !change.planned.text("placement_group").is_empty() {
        body.extend(change.planned.body(&["placement_group_size"]));
    }
    if change.changes("labels") {
        body.insert("remove_labels".to_owned(), change.removed_keys("labels").into());
    }
    body
}

/// The file describes the system that a server runs, and not one that somebody has stored for its next installation.
fn to_attributes(mut server: Object) -> Object {
    let installed =
        if server.get("installed").is_object() { server.get("installed").clone().into() } else { server.clone() };
    let user_data = match installed.text("user_data_sha256") {
        "" => String::new(),
        digest => format!("{DIGEST_PREFIX}{digest}"),
    };
    server.set("user_data", user_data);
    server.set("image", installed.text("image"));
    server.set("installed_ssh_keys", installed.get("ssh_keys").clone());
    server
}
