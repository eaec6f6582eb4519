//! Requests the deletion of an instance, which the rules carry out.

use fleet::{AppliedReport, ApplyMode, Host};
use proto::forge;
use rules::{Prevented, Purpose};
use types::{HealthAlert, HealthReport, Timestamp};

use super::lookup::known_instance;
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    error::{OpError, invalid},
    fields::{check_description, instance_id},
};

/// The source of the alert about an issue that a tenant reports with a release.
const ISSUE_SOURCE: &str = "tenant-reported-issue";

impl Operations {
    /// Records that the tenant releases the instance. It keeps its addresses until every DPU of the host has confirmed
    /// the admin network. An issue that comes with it keeps the host from tenants until an operator removes its report.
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
        let mut tx = self.begin_even_if_paused(caller).await?;
        let mut instance = known_instance(&mut tx, caller, id).await?;
        let record = tx.host_record(&instance.host).await?;
        if instance.deletion_requested_at.is_none() {
            if let Some(refusal) = self.queries.release_refusal(&record) {
                let refusal = self.refusal_for(caller, &record, Prevented::Release, refusal);
                return Err(OpError::FailedPrecondition(format!("instance {id} cannot be released: {refusal}")));
            }
            instance.deletion_requested_at = Some(now);
            tx.store_instance(&instance, instance.config_version, instance.desired_instance_version).await?;
            // The DPUs now let the discovery image through, which can change what they have to run.
            if crate::network::shuts_out_site_image(&mut tx, &instance).await? {
                let Host { id, desired_network_version, use_admin_network, quarantine, .. } = &record.host;
                tx.set_host_network(id, *desired_network_version, *use_admin_network, quarantine.as_ref(), now).await?;
            }
            tx.note_instance(&instance, "release requested", &caller.to_string(), now).await?;
            if instance.network_update.is_some() {
                super::pending_update::take_back_update(&mut tx, &instance.host, now).await?;
            }
        } else {
            super::pending_update::reduce_refused_network(&mut tx, &record, now).await?;
        }
        if let Some(issue) = request.issue.filter(|issue| *issue != Default::default()) {
            let rules = self.queries.rules().of(&record);
            // Otherwise one tenant could take every host of the site out of service.
            let count = usize::from(caller.tenant().is_none());
            let classes =
                rules.classifications_preventing(Prevented::Allocation).take(count).map(str::to_owned).collect();
            let category =
                forge::IssueCategory::try_from(issue.category).unwrap_or_default().as_str_name().to_lowercase();
            let heading = format!("{} reported an issue ({category}) with instance {id}", instance.tenant);
            let parts = [heading, issue.summary, issue.details].into_iter().filter(|part| !part.is_empty());
            let probe = rules.purposes().name_to_raise(Purpose::TenantIssue);
            let report = issue_report(probe, parts.collect::<Vec<_>>().join(": "), classes, now);
            tx.put_health_report(&instance.host, &report).await?;
        }
        tx.describe(format!("released instance {}", instance.id_and_name()));
        tx.commit().await
    }
}

fn issue_report(probe: &str, message: String, classifications: Vec<String>, now: Timestamp) -> AppliedReport {
    let alert = HealthAlert {
        id: probe.to_owned(),
        in_alert_since: Some(now),
        message,
        classifications,
        ..HealthAlert::default()
    };
    let report = HealthReport {
        source: ISSUE_SOURCE.to_owned(),
        observed_at: Some(now),
        alerts: vec![alert],
        ..HealthReport::default()
    };
    AppliedReport { mode: ApplyMode::Merge, report }
}
