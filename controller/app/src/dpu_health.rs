//! Whether a DPU is healthy, for lists and the page. Pure.

use fleet::{ApplyMode, Dpu, HostRecord};

use crate::facts::AGENT_SOURCE;

/// A DPU is healthy if its agent has reported and no report on it has an alert. As for the rules, a report with mode
/// Replace counts instead of all others. A DPU that could not apply its configuration is not healthy in any case.
#[must_use]
pub fn is_dpu_healthy(record: &HostRecord, dpu: &Dpu) -> bool {
    let reports = record.health.get(&dpu.id).map(Vec::as_slice).unwrap_or_default();
    let is_reported_healthy = match reports.iter().find(|applied| applied.mode == ApplyMode::Replace) {
        Some(replacing) => replacing.report.alerts.is_empty(),
        None => {
            reports.iter().any(|applied| applied.report.source == AGENT_SOURCE)
                && reports.iter().all(|applied| applied.report.alerts.is_empty())
        }
    };
    is_reported_healthy && record.observations.get(&dpu.id).is_none_or(|seen| seen.network_error.is_none())
}
