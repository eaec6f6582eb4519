//! Requests the deletion of an instance, which the rules carry out.

use std::collections::BTreeMap;

use fleet::{Event, EventKind, Host};
use proto::forge;
use rules::Prevented;
use types::Timestamp;

use super::{
    caller::{Caller, Permission},
    context::Operations,
    error::{OpError, invalid},
    fields::{check_description, instance_id},
    instances::known_instance,
};

impl Operations {
    /// Records that the tenant releases the instance. It keeps its addresses until every DPU of the host has confirmed
    /// the admin network.
    pub async fn release_instance(
        &self,
        caller: &Caller,
        request: forge::InstanceReleaseRequest,
    ) -> Result<(), OpError> {
        caller.require(Permission::ManageInstances)?;
        let id = instance_id("id", request.id.as_ref())?;
        if request.is_repair_tenant() {
            let error = "a release does not end a repair here: leave it out, and remove the repair's health report";
            return Err(invalid("is_repair_tenant", error));
        }
        if let Some(issue) = &request.issue {
            check_description("issue.summary", &issue.summary)?;
            check_description("issue.details", &issue.details)?;
        }
        let now = Timestamp::now();
        let cache = self.store.cached().await?;
        let mut tx = self.begin_even_if_paused(caller).await?;
        let mut instance = known_instance(&mut tx, id).await?;
        let record = tx.host_record(&instance.host).await?;
        if instance.deletion_requested_at.is_none() {
            if let Some(refusal) = self.queries.release_refusal(&record) {
                let refusal = self.refusal_for(caller, &record, Prevented::Release, refusal);
                return Err(OpError::FailedPrecondition(format!("instance {id} cannot be released: {refusal}")));
            }
            instance.deletion_requested_at = Some(now);
            tx.store_instance(&instance, instance.config_version, instance.desired_instance_version).await?;
            // A security group now lets the discovery image through, which changes what the DPUs have to run.
            let has_group = !cache.networks().of(&instance).1.is_empty();
            if has_group {
                let Host { id, desired_network_version, use_admin_network, quarantine, .. } = &record.host;
                tx.set_host_network(id, *desired_network_version, *use_admin_network, quarantine.as_ref(), now).await?;
            }
            tx.note_instance(&instance, "release requested", &caller.to_string(), now).await?;
            if instance.network_update.is_some() {
                super::pending_update::take_back_update(&mut tx, &instance.host, now).await?;
            }
        }
        if let Some(issue) = request.issue {
            let category = forge::IssueCategory::try_from(issue.category).unwrap_or_default();
            let arguments = BTreeMap::from([
                ("category".to_owned(), category.as_str_name().to_lowercase()),
                ("summary".to_owned(), issue.summary),
                ("details".to_owned(), issue.details),
            ]);
            let event = Event { kind: EventKind::TenantIssue, at: now, arguments };
            tx.put_event(&instance.host, &event).await?;
        }
        tx.describe(format!("released instance {id}"));
        tx.commit().await
    }
}
