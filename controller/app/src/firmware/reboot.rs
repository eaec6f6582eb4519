//! Whether a host has booted since it got new firmware. Pure.

use fleet::{FindingId, HostRecord, boot::EVIDENCE, hardware::Standing};
use types::Timestamp;

/// Returns when the host was restarted for new firmware, if it has not come up since.
pub(crate) fn awaited_since(record: &HostRecord, site: &rules::Site) -> Option<Timestamp> {
    found_at(record, FindingId::FIRMWARE_RESTART).filter(|restart| !has_booted_since(*restart, record, site))
}

/// Returns when a file became active that the host is the first to get, if the host has not booted since.
pub(crate) fn untried_since(record: &HostRecord, standing: &Standing, site: &rules::Site) -> Option<Timestamp> {
    if !standing.trials.iter().any(|trial| trial.is_first && !trial.target.of_dpu) {
        return None;
    }
    activated_at(record).filter(|activated| !has_booted_since(*activated, record, site))
}

/// True if the host has reported a boot after this time. Where measured boot is enforced, it also has to be measured.
fn has_booted_since(since: Timestamp, record: &HostRecord, site: &rules::Site) -> bool {
    let needs_evidence = site.measured_boot && site.attestation.known() == Some(&true);
    record.booted_at() > Some(since) && (!needs_evidence || found_at(record, EVIDENCE.id()) > Some(since))
}

/// Returns when the host's newest firmware became active: at its reset, or else by the end of its update.
fn activated_at(record: &HostRecord) -> Option<Timestamp> {
    let reset = found_at(record, FindingId::COMPONENT_RESET);
    if reset > found_at(record, FindingId::FIRMWARE_STEP) { reset } else { found_at(record, FindingId::FIRMWARE_READ) }
}

fn found_at(record: &HostRecord, id: FindingId) -> Option<Timestamp> {
    record.finding(&record.host.id, id).map(|finding| finding.at)
}
