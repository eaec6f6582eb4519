//! Decisions that stay the same while DPUs keep reporting the same. Neither those reports, nor the timer that watches for
//! their silence, need an evaluation. Pure; for the worker alone.

use std::time::Duration;

use rules::{Decision, RuleSet};

use super::evaluation::seconds;
use crate::{Timestamp, facts, rule_packs::without_timer, store::HostRecord};

/// What time alone can do to such a decision.
#[derive(Debug, Clone, Copy)]
pub(super) struct Settled {
    /// How long a DPU can be silent without changing it; `None` if that cannot be told apart from other time guards.
    pub(super) silence: Option<Duration>,
    /// Time until another time guard is due.
    pub(super) other_guard: Option<Duration>,
}

impl Settled {
    /// `None` if the decision changes when all DPUs report once more what they have reported: it waits for a report
    /// after a restart, or for a DPU that has fallen silent.
    pub(super) fn of(
        decision: &Decision,
        record: &HostRecord,
        rules: &RuleSet,
        site: &rules::Site,
        now: Timestamp,
    ) -> Option<Self> {
        let (decision, _) = without_timer(decision.clone());
        let timer_if_same = |snapshot: &rules::Snapshot| {
            let (other, timer) = without_timer(rules.decision(snapshot));
            (other == decision).then_some(seconds(timer))
        };
        let mut reported = record.clone();
        reported.observations.values_mut().for_each(|seen| seen.observed_at = now);
        let mut snapshot = facts::snapshot(&reported, site, now);
        let silence = timer_if_same(&snapshot)?;
        // Reports without an age leave the other time guards.
        snapshot.dpus.iter_mut().for_each(|dpu| dpu.observed_at = None);
        let others = timer_if_same(&snapshot);
        Some(Self { silence: others.and(silence), other_guard: others.flatten() })
    }
}
