//! A site's steps as they bear on one host: which of them holds it, and what they do to its time limit.

use crate::{
    eval::RuleSet,
    ir::{
        pack::{Arm, StateKind},
        site::SiteStep,
        snapshot::Snapshot,
        trace::{ArmResult, Decided},
    },
};

/// A step that passes at its limit has so many seconds more to do that, before its host counts as overdue.
const TIME_TO_PASS: i64 = 60;

impl RuleSet {
    /// Returns the name of the site's step that decides the host now.
    #[must_use]
    pub fn deciding_step(&self, host: &Snapshot) -> Option<&str> {
        if !self.has_site_steps() {
            return None;
        }
        Some(&self.deciding_arm(&self.decide(host))?.step.as_ref()?.name)
    }

    /// Returns the last arm that a decision has tried, unless that does not apply.
    pub(crate) fn deciding_arm(&self, decided: &Decided) -> Option<&Arm> {
        let last = decided.trace.steps.last().filter(|step| step.result != ArmResult::Skipped)?;
        self.arms.get(last.arm as usize)
    }

    /// Returns when the first running step is past its limit, in seconds since the host entered its state. A host that
    /// needs an operator keeps the limit of its state, so that a step delays no page.
    pub(super) fn step_limit(&self, host: &Snapshot) -> Option<i64> {
        if !self.has_site_steps() || self.state_kind(&host.state.path) == Some(StateKind::WaitsForOperator) {
            return None;
        }
        let end = |step: &SiteStep| {
            let grace = if step.passes_at_limit { TIME_TO_PASS } else { 0 };
            Some(last_noted(step, host)? + step.limit? + grace)
        };
        self.site.steps.iter().filter(|step| step.is_running(host)).filter_map(end).min()
    }

    /// Returns the seconds of the host's present state that its steps have taken. The state's limit begins after them.
    pub(super) fn time_in_steps(&self, host: &Snapshot) -> i64 {
        let over = self.site.steps.iter().filter(|step| !step.is_running(host));
        over.filter_map(|step| last_noted(step, host)).max().unwrap_or(0)
    }
}

/// Returns when a step began, passed or ended last, in seconds since the host entered its state.
fn last_noted(step: &SiteStep, host: &Snapshot) -> Option<i64> {
    let line = host.state.actions.get(&*step.record)?;
    i64::try_from(line.at.saturating_sub(host.state.since) / 1_000_000).ok()
}
