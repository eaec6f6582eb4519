//! Remembers whether a tenant's system may run on a host.
//!
//! **Invariant.** No tenant's system gets onto the admin network, where it could pass for the site's image.
//!
//! **The failure that this prevents.** A release agrees to everything that can happen to the tenant. Without this flag,
//! a rule could switch the network under the running system, and so could the acceptance of a fenced DPU.
//!
//! **Steps.**
//!
//! 1. Before each decision, the reconciler sets the flag if [`may_have_started`].
//! 2. A restart or a power-off of the host clears it, together with its line in the journal.
//! 3. While it is set, the interlock `tenant` holds `network.use_admin`.
//! 4. An accepted DPU goes onto the admin network without that action. So its host gets the flag and a
//!    [quarantine](quarantine_until_restart), which ends with the flag.
//! 5. A host that starts before its DPU finds nothing to boot on the network, and may boot its disk. So a host with a
//!    tenant's disks gets the same [while that DPU is down](may_boot_on_admin_network), whoever has switched the power.
//! 6. An operator's quarantine can take the place of that one, and outlasts a restart, in which the host then finds nothing
//!    to boot on the network either. So at its end, the host [gets the flag and the quarantine back](may_run_after_quarantine).

use fleet::{EventKind, FindingId, HostRecord, Quarantine};
use rules::{PowerRequest, RuleSet, Snapshot};

const QUARANTINE_REASON: &str = "a tenant's system may run on the admin network; this ends with the host's restart";

/// True if the flag is set, or cannot be read.
pub(super) fn may_run(record: &HostRecord) -> bool {
    fleet::TENANT_SYSTEM.is_set(record)
}

/// True if the flag has to be set. A snapshot is costly, so `snapshot` is called only if the answer depends on it.
pub(crate) fn may_have_started(record: &HostRecord, rules: &RuleSet, snapshot: impl FnOnce() -> Snapshot) -> bool {
    let Some(instance) = &record.instance else { return false };
    if record.host.use_admin_network || may_run(record) {
        return false;
    }
    let snapshot = snapshot();
    // The release can have come after the system's start, and before the evaluation that would have noted that.
    let ended_at = record.finding(&record.host.id, FindingId::TENANT_SYSTEM).map(|flag| flag.at);
    let is_released_since = ended_at < instance.deletion_requested_at;
    rules.lets_system_start(&snapshot) || (is_released_since && rules.is_in_state_of_use(&snapshot))
}

/// True if the flag has to be set, and the host quarantined: it is on the admin network with a tenant's disks, and its
/// primary DPU has not reported since it was restarted or lost power.
pub(crate) fn may_boot_on_admin_network(record: &HostRecord) -> bool {
    if may_run(record) || !has_tenants_disks_on_admin_network(record) {
        return false;
    }
    let Some(primary) = record.dpus.iter().find(|dpu| dpu.primary()) else { return false };
    let Some(restart) = record.finding(&primary.id, FindingId::RESTART) else { return false };
    record.observations.get(&primary.id).is_none_or(|seen| seen.observed_at < restart.at)
}

fn has_tenants_disks_on_admin_network(record: &HostRecord) -> bool {
    let is_released = record.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_some());
    record.host.use_admin_network && (is_released || record.is_cleaning_due())
}

/// True if the end of the host's quarantine could let a tenant's system onto the admin network.
pub(crate) fn may_run_after_quarantine(record: &HostRecord) -> bool {
    if needs_quarantine(record) {
        return true;
    }
    let last_power_request = record.finding(&record.host.id, rules::Bmc::last_power_request);
    let is_off = last_power_request.is_some_and(|request| request.value == PowerRequest::Off.as_str());
    let is_boot_unreported = record.started_at() > record.event_at(&record.host.id, &[EventKind::Rebooted]);
    has_tenants_disks_on_admin_network(record) && !is_quarantined_until_restart(record) && !is_off && is_boot_unreported
}

/// Returns the quarantine that keeps a tenant's system off the admin network.
pub(crate) fn quarantine_until_restart() -> Quarantine {
    Quarantine { reason: Some(QUARANTINE_REASON.to_owned()) }
}

/// True if only a quarantine keeps a tenant's system off the admin network.
fn needs_quarantine(record: &HostRecord) -> bool {
    record.host.use_admin_network && may_run(record)
}

/// True if the host has the controller's own quarantine, and not an operator's.
pub(crate) fn is_quarantined_until_restart(record: &HostRecord) -> bool {
    record.host.quarantine.as_ref().and_then(|quarantine| quarantine.reason.as_deref()) == Some(QUARANTINE_REASON)
}

/// True if the host has that quarantine, and has been restarted or is back on its tenant's network.
pub(crate) fn is_quarantine_over(record: &HostRecord) -> bool {
    is_quarantined_until_restart(record) && !needs_quarantine(record)
}
