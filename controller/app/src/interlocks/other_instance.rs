//! Knows whether a host runs the system of a later tenant than the one that a restored database has on it.
//!
//! **Invariant.** That system never gets the network of the database's instance, not even once a quarantine has ended.
//!
//! **The failure that this prevents.** A release keeps a host on its tenant's network until the host has restarted. If
//! the restart fails, or the host boots its disk, the later tenant would be in the former one's VPC.
//!
//! **Steps.**
//!
//! 1. The DPUs' reports show the other instance. A quarantine replaces what they run, so it stores that first.
//! 2. `sitectl dpu accept` demands that the database's instance is released.
//! 3. Both move the host to the admin network, where the controller's own quarantine holds until the host's restart.

use fleet::{
    FindingId, HostRecord, InstanceId, TypedFinding,
    declared::{End, Repair, Stored, Times},
};

use super::served::Served;

/// The host's DPUs have served another instance than the database's, or have shown that it has ended.
pub(crate) const OTHER_INSTANCE: TypedFinding<bool> =
    TypedFinding::declare(Stored::plain(FindingId::OTHER_INSTANCE), Repair::SetFlag, Times::None, End::Instance);

/// A fenced DPU has shown that the database's instance was being released.
pub(crate) const LOST_RELEASE: TypedFinding<bool> =
    TypedFinding::declare(Stored::named("interlock.lost_release"), Repair::SetFlag, Times::None, End::Instance);

/// Returns the instance that a fenced DPU of the host serves, unless the database has it there.
pub(crate) fn lost_instance(record: &HostRecord) -> Option<InstanceId> {
    let own = record.instance.as_ref().map(|instance| instance.id);
    let fenced = record.dpus.iter().filter(|dpu| record.numbers_of(&dpu.id).held.is_some());
    fenced.filter_map(|dpu| Served::by(record, &dpu.id).instance).find(|served| Some(*served) != own)
}

/// Returns true if a DPU of the host serves the instance that the database has there, and no fenced one serves another.
pub(super) fn serves_own_instance(record: &HostRecord) -> bool {
    let Some(own) = &record.instance else { return false };
    lost_instance(record).is_none()
        && record.dpus.iter().any(|dpu| Served::by(record, &dpu.id).instance == Some(own.id))
}

/// Returns true if the database's instance is no longer on the host, whether or not another one has followed it.
pub(crate) fn is_instance_gone(record: &HostRecord) -> bool {
    has_instance_ended(record) || runs_other_instance(record)
}

/// True if the database has the host on the network of an instance that has ended, and that its DPUs no longer serve.
pub(crate) fn has_instance_left_dpus(record: &HostRecord) -> bool {
    is_instance_connected(record) && has_instance_ended(record) && !serves_own_instance(record)
}

/// True if the database has the host on the network of an instance.
pub(crate) fn is_instance_connected(record: &HostRecord) -> bool {
    record.instance.is_some() && !record.host.use_admin_network
}

/// True if the database has the host on the network of an instance, while another instance's system may run on it.
pub(crate) fn runs_other_instance(record: &HostRecord) -> bool {
    is_instance_connected(record) && (lost_instance(record).is_some() || OTHER_INSTANCE.is_set(record))
}

/// True if the database has the host on its tenant's network, while its primary DPU runs a later version without an
/// instance or with its release, or did so before a quarantine. Other tenants may have used the disks since, so that instance
/// must not come back.
pub(crate) fn has_instance_ended(record: &HostRecord) -> bool {
    if record.instance.is_some() && (OTHER_INSTANCE.is_set(record) || LOST_RELEASE.is_set(record)) {
        return true;
    }
    let Some(primary) = record.dpus.first() else { return false };
    let Some(later) = record.numbers_of(&primary.id).held.and_then(|held| held.observed_network_version) else {
        return false;
    };
    // A poll can fence a DPU before it has reported what it runs.
    let served = Served::by(record, &primary.id);
    let serves_nobody = served.network_version == Some(later) && served.instance.is_none();
    is_instance_connected(record) && serves_nobody
}
