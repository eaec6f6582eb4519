//! Tells which of a host's counters no move deletes. Pure.

use std::collections::BTreeMap;

use fleet::LifecycleState;
use rules::RuleSet;

/// Returns the counters that the rules keep for good, and those that they do not declare. The latter are from other
/// rules, which may return after a rollback or a canary.
#[must_use]
pub fn lasting_counters(life: &LifecycleState, rules: &RuleSet) -> BTreeMap<String, i64> {
    let mut counters = life.counters.clone();
    counters.retain(|name, _| !rules.has_counter(name) || rules.lasting_counters().any(|lasting| lasting == name));
    counters.retain(|name, _| !rules::is_step_progress(name));
    counters
}
