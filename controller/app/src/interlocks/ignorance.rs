//! Whether a host can have a tenant of whom the database knows nothing. Only its DPUs can tell. Pure.

use fleet::{Finding, FindingId, HostRecord};
use types::Timestamp;

use super::hold::Cause;

/// Why the database may be ignorant of a host, if it may. It began empty at `undeclared_since`.
pub(crate) fn ignorance(record: &HostRecord, undeclared_since: Option<Timestamp>) -> Option<Cause> {
    if let Some(dpu) = record.fenced_dpu() {
        return Some(Cause::Fenced(dpu.name.clone()));
    }
    match vouched(record) {
        Some(word) if word.value == true => None,
        Some(doubt) => (!has_reported_since(record, doubt.at)).then_some(Cause::Restored),
        None => (undeclared_since.is_some() && !has_reported_since(record, Timestamp::default()))
            .then_some(Cause::EmptyStart),
    }
}

/// Whether the host's primary DPU has reported after this time. Only that one carries every instance.
pub(crate) fn has_reported_since(record: &HostRecord, at: Timestamp) -> bool {
    record.dpus.first().and_then(|dpu| record.observations.get(&dpu.id)).is_some_and(|seen| seen.observed_at > at)
}

/// Whether the host was in doubt after a restore, and its primary DPU has reported since.
pub(crate) fn is_doubt_settled(record: &HostRecord) -> bool {
    vouched(record).is_some_and(|doubt| doubt.value == false && has_reported_since(record, doubt.at))
}

fn vouched(record: &HostRecord) -> Option<&Finding> {
    record.finding(&record.host.id, FindingId::VOUCHED)
}
