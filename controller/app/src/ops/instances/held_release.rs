//! Tells a release that takes its usual time from one that only the site's operators can finish.

use std::time::Duration;

use fleet::{HostRecord, OutcomeKind};
use rules::StateKind;
use types::{HealthAlert, Timestamp};

use crate::{
    facts,
    rule_packs::RuleQueries,
    status::dpu_health::{SETTLING_PROBE, silence_limit, silent_dpus},
};

/// The restarts of a release bring alerts too, but those end within this time.
const LASTING: Duration = Duration::from_secs(120);

/// Returns true if the host's instance is released, and something holds that up which will not pass by itself.
pub(in crate::ops) fn is_release_held(record: &HostRecord, queries: &RuleQueries, now: Timestamp) -> bool {
    let Some(released_at) = record.instance.as_ref().and_then(|instance| instance.deletion_requested_at) else {
        return false;
    };
    let rules = queries.rules_of(record);
    // The DPUs of a stopped host are silent until the release has turned it on.
    let stays_silent = now.since(released_at) > silence_limit(&rules) && silent_dpus(record, &rules, now) > 0;
    let is_fault = |alert: &HealthAlert| {
        let has_lasted = alert.in_alert_since.is_some_and(|since| since < released_at || now.since(since) > LASTING);
        has_lasted && alert.id != SETTLING_PROBE
    };
    is_stuck(record, queries, now) || stays_silent || queries.waits_for_dpu_alerts(record, is_fault)
}

/// Returns true if a host will not leave its state by itself.
pub(in crate::ops) fn is_stuck(record: &HostRecord, queries: &RuleQueries, now: Timestamp) -> bool {
    let rules = queries.rules_of(record);
    let outcome = &record.life.outcome;
    rules.state_kind(&record.life.state) == Some(StateKind::WaitsForOperator)
        || outcome.kind == OutcomeKind::Error
        || outcome.interlock().is_some()
        || record.fenced_dpu().is_some()
        || facts::is_overdue(&queries.snapshot(record, now), &rules)
}
