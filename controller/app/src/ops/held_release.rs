//! Tells a release that takes its usual time from one that only the site's operators can finish.

use std::time::Duration;

use fleet::{HostRecord, OutcomeKind};
use rules::{Decision, RuleSet, StateKind};
use types::{HealthAlert, Timestamp};

use crate::{
    facts,
    power::Owner,
    rule_packs::RuleQueries,
    status::{
        dpu_health::{has_faulty_dpu, silence_limit, silent_dpus},
        power::is_stopped,
    },
};

/// The restarts of a release bring alerts too, but those end within this time.
const LASTING: Duration = Duration::from_secs(120);

/// Returns true if the host's instance is released, and something holds that up which will not pass by itself.
pub(in crate::ops) fn is_release_held(record: &HostRecord, queries: &RuleQueries, now: Timestamp) -> bool {
    let Some(released_at) = released_at(record) else { return false };
    let rules = queries.rules_of(record);
    // The DPUs of a stopped host are silent until the release has turned it on.
    let stays_silent = now.since(released_at) > silence_limit(&rules) && silent_dpus(record, &rules, now) > 0;
    is_stuck(record, queries, now)
        || stays_silent
        || queries.waits_for_dpu_alerts(record, |alert| is_fault(alert, record, &rules, now))
}

/// Returns true if nothing is known that would hold up the release of the host's instance, whether it has begun or not.
pub(in crate::ops) fn will_release_end(record: &HostRecord, queries: &RuleQueries, now: Timestamp) -> bool {
    if released_at(record).is_some() {
        return !is_release_held(record, queries, now);
    }
    let rules = queries.rules_of(record);
    let is_lost = silent_dpus(record, &rules, now) > 0 && !is_stopped(record, &rules);
    !is_lost && !has_faulty_dpu(record, &rules) && !Owner::Operator.wants_off(record) && record.fenced_dpu().is_none()
}

/// Returns true if a host will not leave its state by itself.
pub(in crate::ops) fn is_stuck(record: &HostRecord, queries: &RuleQueries, now: Timestamp) -> bool {
    let rules = queries.rules_of(record);
    rules.state_kind(&record.life.state) == Some(StateKind::WaitsForOperator)
        || record.life.outcome.interlock().is_some()
        || Owner::Operator.wants_off(record)
        || has_lasting_error(record, queries, now)
        || record.fenced_dpu().is_some()
        || facts::is_overdue(&queries.snapshot(record, now), &rules)
}

/// The gate on health reports an error for every alert, also while a DPU checks its new configuration, as it does in each
/// release. So the rules are asked again without the alerts that pass.
fn has_lasting_error(record: &HostRecord, queries: &RuleQueries, now: Timestamp) -> bool {
    if record.life.outcome.kind != OutcomeKind::Error {
        return false;
    }
    let rules = queries.rules_of(record);
    match queries.decision_without_dpu_alerts(record, |alert| !is_fault(alert, record, &rules, now)) {
        Decision::Error(_) => true,
        // The error is then that of an action.
        Decision::Wait(wait) => !wait.actions.is_empty() || wait.dpus.iter().any(|step| !step.actions.is_empty()),
        Decision::Go(_) | Decision::Delete(_) => false,
    }
}

/// Returns true for an alert of a DPU that the host's release and its restarts do not explain.
fn is_fault(alert: &HealthAlert, record: &HostRecord, rules: &RuleSet, now: Timestamp) -> bool {
    let Some(since) = alert.in_alert_since else { return false };
    let predates_release = released_at(record).is_some_and(|released_at| since < released_at);
    !rules.purposes().is_settling(&alert.id) && (predates_release || now.since(since) > LASTING)
}

fn released_at(record: &HostRecord) -> Option<Timestamp> {
    record.instance.as_ref()?.deletion_requested_at
}
