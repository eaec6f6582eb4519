//! Finds decisions that stay the same while DPUs keep reporting the same. Pure.

use fleet::HostRecord;
use rules::{Decision, RuleSet};
use types::Timestamp;

use super::{evaluation::seconds, schedule::Settled};
use crate::{facts, rule_packs::without_timer};

/// Decides again as if all DPUs had just repeated their reports, and then as if reports had no age.
pub(super) fn of(
    decision: &Decision,
    record: &HostRecord,
    rules: &RuleSet,
    site: &rules::Site,
    now: Timestamp,
) -> Settled {
    let (decision, _) = without_timer(decision.clone());
    let timer_if_same = |snapshot: &rules::Snapshot| {
        let (other, timer) = without_timer(rules.decision(snapshot));
        (other == decision).then_some(seconds(timer))
    };
    let mut reported = record.clone();
    reported.observations.values_mut().for_each(|seen| seen.observed_at = now);
    let mut snapshot = facts::snapshot(&reported, site, now);
    let Some(max_silence) = timer_if_same(&snapshot) else { return Settled::No };
    // Reports without an age leave the other time guards.
    snapshot.dpus.iter_mut().for_each(|dpu| dpu.observed_at = None);
    match (max_silence, timer_if_same(&snapshot)) {
        (Some(max_silence), Some(other_guard)) => Settled::Idle { max_silence, other_guard },
        _ => Settled::Yes,
    }
}
