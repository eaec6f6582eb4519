//! Requests the deletion of an instance, which the rules carry out.
//!
//! # Invariant
//!
//! A release frees nothing that a DPU or the fabric may still use. It ends the bill and the instance's traffic.
//! Neither a pause of the site nor a full disk refuses it.
//!
//! # The failure that it prevents
//!
//! If the addresses were freed at once, the next tenant could get one on which the former tenant's host still answers.
//!
//! # Order of steps
//!
//! 1. Refuse if the instance is protected, or if an alert prevents its release.
//! 2. Mark it, end its bill, detach its public addresses, and take back a network update or a stop that is under way.
//! 3. For a repeated request, reduce a network that a DPU refuses, in place of steps 1 and 2.
//! 4. Store the issue that comes with the request.

use fleet::{Host, HostRecord, Instance};
use proto::forge;
use rules::Prevented;
use store::Tx;
use types::Timestamp;

use super::{
    lookup::known_instance,
    open_requests::end_for_release,
    pending_update::{reduce_refused_network, take_back_update},
    reported_issue::{Reporter, issue_report},
    reserved_labels::check_unprotected,
    tenant_view::REFUSED,
};
use crate::findings::INSTANCE_REFUSAL;
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, invalid_field},
    disk_share::check_disk_share,
    error::OpError,
    fields::{check_description, parse_instance_id},
};

impl Operations {
    /// Records that the tenant releases the instance. It keeps its addresses until every DPU of the host has confirmed
    /// the admin network. An issue that comes with it can withhold the host until an operator removes its report.
    pub async fn release_instance_detailed(
        &self,
        caller: &Caller,
        request: forge::InstanceReleaseRequest,
    ) -> Result<(), DetailedError> {
        caller.require(Permission::ManageInstances)?;
        let id = parse_instance_id("id", request.id.as_ref())?;
        if request.is_repair_tenant() {
            let error = "a release does not end a repair here: leave it out, and remove the repair's health report";
            return Err(invalid_field("is_repair_tenant", error));
        }
        if let Some(issue) = &request.issue {
            check_description("issue.summary", &issue.summary)?;
            check_description("issue.details", &issue.details)?;
        }
        let issue = request.issue.filter(|issue| *issue != forge::Issue::default());
        // Without the lock, reports that come together would all find room in their tenant's budget.
        let _counting = if issue.is_some() { Some(self.placing.lock().await) } else { None };
        let reporter = match caller.tenant() {
            Some(tenant) if issue.is_some() => Reporter::of_tenant(&*self.store.cached().await?, tenant),
            _ => Reporter::Unbound,
        };
        let now = Timestamp::now();
        let mut tx = self.begin_urgent(caller, store::Reserve::Half).await?;
        let mut instance = known_instance(&mut tx, caller, id).await?;
        let record = tx.host_record(&instance.host).await?;
        if instance.deletion_requested_at.is_none() {
            self.check_releasable(caller, &record, &instance)?;
            begin_release(&mut tx, &record.host, &mut instance, "release requested", &caller.to_string(), now).await?;
            end_for_release(&mut tx, &record).await?;
        } else {
            if issue.is_some() {
                // Unlike the release, its issue can be changed any number of times.
                check_disk_share(&self.store, caller, self.settings.audit_megabytes_per_day)?;
            }
            reduce_refused_network(&mut tx, &record, now).await?;
        }
        let rules = self.queries.rules().of(&record);
        if let Some(issue) = &issue
            && let Some(report) = issue_report(&record, &instance, &rules, issue, reporter, now)
        {
            tx.put_health_report(&instance.host, &report).await?;
        }
        tx.describe_for(&instance.tenant, format!("released instance {}", instance.id_and_name()));
        Ok(tx.commit_if_changed().await?)
    }

    /// Refuses the release of a protected instance, or of one whose host has an alert that prevents it.
    fn check_releasable(&self, caller: &Caller, record: &HostRecord, instance: &Instance) -> Result<(), OpError> {
        check_unprotected(instance)?;
        let Some(refusal) = self.queries.release_refusal(record) else { return Ok(()) };
        let refusal = self.refusal_for(caller, record, Prevented::Release, refusal);
        Err(OpError::FailedPrecondition(format!("instance {} cannot be released: {refusal}", instance.id)))
    }
}

/// Releases an instance that a site's step has refused before its hand-over. Nothing of it is billed, and its protection
/// does not count, because its tenant has nothing on the host.
pub(in crate::ops) async fn refuse_instance(
    tx: &mut Tx,
    record: &HostRecord,
    reason: &str,
    now: Timestamp,
) -> Result<(), OpError> {
    let Some(mut instance) = record.instance.clone() else { return Ok(()) };
    let cause = format!("{REFUSED}{reason}");
    begin_release(tx, &record.host, &mut instance, &cause, "the site", now).await?;
    end_for_release(tx, record).await?;
    tx.note_no_usage(&instance, now).await?;
    tx.put_finding(&record.host.id, &INSTANCE_REFUSAL.finding(&reason.to_owned(), now)).await?;
    tx.tell_tenant(&instance.tenant, format!("instance {}: {cause}", instance.id_and_name()));
    Ok(())
}

/// Marks an instance as released, and ends what need not wait for its DPUs. Its history gets the cause and its author.
async fn begin_release(
    tx: &mut Tx,
    host: &Host,
    instance: &mut Instance,
    cause: &str,
    author: &str,
    now: Timestamp,
) -> Result<(), OpError> {
    instance.deletion_requested_at = Some(now);
    tx.note_usage_end(instance, now).await?;
    tx.store_instance(instance, instance.config_version, instance.desired_instance_version).await?;
    let had_public_addresses = Box::pin(tx.detach_public_addresses(instance)).await?;
    // From now on, the DPUs let through only what the discovery image needs.
    let is_connected = !host.use_admin_network && !instance.interfaces.is_empty();
    if had_public_addresses || is_connected {
        let Host { id, desired_network_version, use_admin_network, quarantine, .. } = host;
        tx.set_host_network(id, *desired_network_version, *use_admin_network, quarantine.as_ref(), now).await?;
    }
    tx.note_instance(instance, cause, author, now).await?;
    if instance.network_update.is_some() {
        take_back_update(tx, &instance.host, now).await?;
    }
    Ok(())
}
