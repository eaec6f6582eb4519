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
//! 4. A host that has the flag on the admin network [is quarantined](HostRecord::is_quarantined_until_restart).
//!
//! A host comes to have the flag on the admin network in four ways:
//!
//! - An operator lets `network.use_admin` through the interlock. Until its release, no restart then clears the flag.
//! - An operator accepts its fenced DPU, which has served a tenant.
//! - It has a tenant's disks [while its primary DPU is down](HostRecord::may_boot_tenants_disk_on_admin_network).
//! - It has been restarted in an operator's quarantine, where it found nothing to boot either, and
//!   [that quarantine ends](may_run_after_quarantine).

use fleet::{HostRecord, TENANT_SYSTEM};
use rules::{Consent, PowerRequest, RuleSet, Snapshot};

use super::custody::Possession;

/// True if the flag has to be set. A snapshot is costly, so `snapshot` is called only if the answer depends on it.
pub(crate) fn may_have_started(record: &HostRecord, rules: &RuleSet, snapshot: impl FnOnce() -> Snapshot) -> bool {
    if TENANT_SYSTEM.is_set(record) {
        return false;
    }
    if record.host.use_admin_network {
        return record.may_boot_tenants_disk_on_admin_network() || boots_disk_for_tenant(record);
    }
    let Some(instance) = &record.instance else { return false };
    let snapshot = snapshot();
    // The release can have come after the system's start, and before the evaluation that would have noted that.
    let ended_at = TENANT_SYSTEM.of(record).map(|flag| flag.at);
    let is_released_since = ended_at < instance.deletion_requested_at;
    rules.lets_system_start(&snapshot) || (is_released_since && rules.is_in_state_of_use(&snapshot))
}

/// True if the host has DPUs, and a tenant who has agreed to no interruption. It then boots its disk, whatever the rules choose.
fn boots_disk_for_tenant(record: &HostRecord) -> bool {
    let Possession::Tenant { stage, is_released: false, .. } = Possession::of(record) else { return false };
    stage.consent() == Some(Consent::Nothing) && !record.dpus.is_empty()
}

/// True if the host may have booted a tenant's disk in an operator's quarantine. It needs the flag when that ends.
pub(crate) fn may_run_after_quarantine(record: &HostRecord) -> bool {
    let last_power_request = record.finding(&record.host.id, rules::Bmc::last_power_request);
    let is_off = last_power_request.is_some_and(|request| request.value == PowerRequest::Off.as_str());
    let is_boot_unreported = record.started_at() > record.booted_at();
    record.has_tenants_disks_on_admin_network() && !is_off && is_boot_unreported
}
