//! Keeps what a fenced DPU has served, for the time after an operator's quarantine has replaced that on the DPU.
//!
//! **Invariant.** A fenced DPU gets no quarantine before it has reported, and before its instance is on record.
//!
//! **The failure that this prevents.** The quarantine is made from the restored database. A DPU that runs it reports that
//! database's instance, or none. An instance that has ended would thus come back, on a later tenant's disks, and the later
//! instance could not be adopted.
//!
//! An agent of 0.7.0 keeps its former configuration too, and reports it. That outlasts a second restore.

use fleet::HostRecord;
use proto::{ConfigVersion, MachineId};

use super::{is_instance_gone, is_quarantine_for_fenced, lost_hand_over, served::Served};

/// Returns true if the host's DPUs contradict the network that the database has for it, which a quarantine must not pass on.
pub(crate) fn is_contradicted(record: &HostRecord) -> bool {
    (is_instance_gone(record) && !record.host.use_admin_network) || lost_hand_over::is_shown_by_dpus(record)
}

/// Returns true if a DPU's polls are refused because it is fenced.
pub(crate) fn is_refused_as_fenced(record: &HostRecord, dpu: &MachineId) -> bool {
    record.numbers_of(dpu).held.is_some() && !(is_quarantine_for_fenced(record) && has_reported_as_fenced(record, dpu))
}

/// An agent adds its configuration to a report only after a refusal, and an adoption needs that.
fn has_reported_as_fenced(record: &HostRecord, dpu: &MachineId) -> bool {
    let Some((held, seen)) = record.numbers_of(dpu).held.zip(record.observations.get(dpu)) else { return false };
    let shows = |fenced: Option<ConfigVersion>, reported| fenced.is_some() && fenced == reported;
    seen.observed_at >= held.since
        || shows(held.observed_network_version, seen.observed_network_version)
        || shows(held.observed_instance_version, seen.observed_instance_version)
        || Served::before_quarantine(record, dpu).is_some()
}
