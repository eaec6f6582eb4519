//! Whether a DPU is healthy, for lists and the page. Pure.

use std::time::Duration;

use fleet::{ApplyMode, Dpu, HostRecord};
use rules::{Argument, Decision, Purpose, RuleSet};
use types::{HealthAlert, Timestamp};

use crate::facts::AGENT_SOURCE;

/// For rules that have no timeout `dpu_up_threshold`.
const DEFAULT_SILENCE_LIMIT: Duration = Duration::from_secs(300);

/// A DPU counts as reporting if it has reported within this time: for the rules, the page and the metrics alike.
#[must_use]
pub fn silence_limit(rules: &RuleSet) -> Duration {
    let seconds = rules.timeout("dpu_up_threshold").and_then(|seconds| u64::try_from(seconds).ok());
    seconds.map_or(DEFAULT_SILENCE_LIMIT, Duration::from_secs)
}

/// The classifications of the alerts about silence that a decision records, of DPUs or of a discovery image. An
/// action without classifications removes its alert.
pub(crate) fn silence_classifications<'a>(decision: &'a Decision, rules: &RuleSet) -> Vec<&'a str> {
    let Decision::Wait(wait) = decision else { return Vec::new() };
    let actions = wait.actions.iter().chain(wait.dpus.iter().flat_map(|step| &step.actions));
    let classes = actions.filter_map(|action| match (action.args.get("probe")?, action.args.get("classifications")?) {
        (Argument::Text(probe), Argument::Texts(classes)) if rules.purposes().includes(Purpose::Silence, probe) => {
            Some(classes.iter())
        }
        _ => None,
    });
    classes.flatten().map(|class| &**class).collect()
}

/// How many of a host's DPUs do not count as reporting.
pub(crate) fn silent_dpus(record: &HostRecord, rules: &RuleSet, now: Timestamp) -> u64 {
    let since = now.before(silence_limit(rules));
    let is_silent = |dpu: &&Dpu| record.observations.get(&dpu.id).is_none_or(|seen| seen.observed_at < since);
    record.dpus.iter().filter(is_silent).count() as u64
}

/// Returns true if the agent of one of a host's DPUs reports a fault. While a DPU settles, its alerts are no faults.
pub(crate) fn has_faulty_dpu(record: &HostRecord, rules: &RuleSet) -> bool {
    record.dpus.iter().any(|dpu| {
        let alerts = own_alerts(record, dpu);
        !alerts.is_empty() && alerts.iter().all(|alert| !rules.purposes().is_settling(&alert.id))
    })
}

/// Returns the alerts of a DPU's agent, or those of the report that replaces the agent's.
fn own_alerts<'a>(record: &'a HostRecord, dpu: &Dpu) -> &'a [HealthAlert] {
    let reports = record.health.get(&dpu.id).map(Vec::as_slice).unwrap_or_default();
    let replacing = reports.iter().find(|applied| applied.mode == ApplyMode::Replace);
    let counted = replacing.or_else(|| reports.iter().find(|applied| applied.report.source == AGENT_SOURCE));
    counted.map(|applied| applied.report.alerts.as_slice()).unwrap_or_default()
}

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
