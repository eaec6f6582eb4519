//! Whether a host has booted since it got new firmware. Pure.

use fleet::{FindingId, HostRecord, boot::EVIDENCE};
use types::Timestamp;

/// True if the host has reported a boot after this time. Where measured boot is enforced, it also has to be measured.
pub(crate) fn has_booted_since(since: Timestamp, record: &HostRecord, site: &rules::Site) -> bool {
    let needs_evidence = site.measured_boot && site.attestation.known() == Some(&true);
    record.booted_at() > Some(since) && (!needs_evidence || found_at(record, EVIDENCE.id()) > Some(since))
}

/// True if the host was restarted for new firmware, and has not come up since.
pub(crate) fn is_awaited(record: &HostRecord, site: &rules::Site) -> bool {
    found_at(record, FindingId::FIRMWARE_RESTART).is_some_and(|restart| !has_booted_since(restart, record, site))
}

/// Returns when the host's newest firmware became active: at its reset, or else by the end of its update.
pub(crate) fn activated_at(record: &HostRecord) -> Option<Timestamp> {
    let reset = found_at(record, FindingId::COMPONENT_RESET);
    if reset > found_at(record, FindingId::FIRMWARE_STEP) { reset } else { found_at(record, FindingId::FIRMWARE_READ) }
}

fn found_at(record: &HostRecord, id: FindingId) -> Option<Timestamp> {
    record.finding(&record.host.id, id).map(|finding| finding.at)
}
