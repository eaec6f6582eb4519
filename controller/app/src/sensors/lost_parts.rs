//! Adds the parts that a host has lost to a full reading of its BMC. Pure.

use bmc::sensors::Reading;
use fleet::{
    HostRecord,
    hardware::{KnownFaults, KnownParts},
};

/// Lists the parts in the reading that the host has had and now lacks, each label once.
pub(super) fn note_lost_parts(record: &HostRecord, reading: &mut Reading) {
    reading.missing = KnownParts::FINDING.read_or_default(record).unwrap_or_default().missing_from(reading);
    reading.missing.dedup();
}

/// Whether a loss should show in another pass before it counts. A BMC can lack parts while its host restarts, which must
/// not alarm a tenant. A free host is withheld at once.
pub(super) fn needs_second_look(record: &HostRecord, reading: &Reading) -> bool {
    if reading.missing.is_empty() || record.instance.is_none() {
        return false;
    }
    !KnownFaults::of(record).all().iter().any(|known| known.fault.is_of_missing_part())
}
