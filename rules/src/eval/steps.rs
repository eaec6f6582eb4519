//! A site's steps as they bear on one host: which of them holds it, and what they do to its time limit.

use crate::{
    eval::RuleSet,
    ir::{
        pack::{Arm, StateKind},
        site::{Phase, Role, SiteStep, StepTerms},
        snapshot::{ActionRecord, ActionStatus, Snapshot},
        trace::{ArmResult, Decided},
    },
};

/// A step that passes at its limit has so many seconds more to do that, before its host counts as overdue.
const TIME_TO_PASS: i64 = 60;

/// How far one host has come with one of the site's steps.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct StepStatus<'a> {
    /// The step's name.
    pub name: &'a str,
    /// The name of its place.
    pub place: &'a str,
    /// The name of its work order, if it gives one.
    pub order: Option<&'a str>,
    /// It runs beside the host's own decision, and holds nothing up.
    pub is_aside: bool,
    /// The host has begun to wait at it in its present state.
    pub is_waiting: bool,
    /// It would hold the host at its place. That includes a step whose condition cannot be evaluated.
    pub is_open: bool,
    /// The host has passed it, and does not run it again yet.
    pub has_passed: bool,
    /// The seconds after which it passes by itself, if it does.
    pub passes_after: Option<i64>,
    /// The host has waited at it for that long.
    pub is_time_up: bool,
    /// These stand for its other ways to end.
    pub terms: StepTerms,
}

impl RuleSet {
    /// Returns how far the host has come with each of the site's steps that can wait.
    #[must_use]
    pub fn step_statuses(&self, host: &Snapshot) -> Vec<StepStatus<'_>> {
        let env = self.env(host);
        let waiting = self.site.steps.iter().filter(|step| step.limit.is_some());
        let statuses = waiting.map(|step| {
            let has_passed = host.state.counters.get(&*step.record) >= Some(&(Phase::Passed as i64));
            let passes_after = if step.passes_at_limit { step.limit } else { None };
            let beginning = if step.is_running(host) { host.state.actions.get(&*step.record) } else { None };
            let waited = beginning.and_then(|line| i64::try_from(host.now.saturating_sub(line.at) / 1_000_000).ok());
            StepStatus {
                name: &step.name,
                place: &step.at,
                order: step.order.as_deref(),
                is_aside: step.is_aside,
                is_waiting: step.is_running(host) && last_noted(step, host).is_some(),
                is_open: !has_passed && step.applies.holds(&env) != Ok(false),
                has_passed,
                passes_after,
                terms: StepTerms {
                    applies: step.applies.expr.fingerprint(self.hash()),
                    passes: step.way_to_pass.fingerprint(self.hash()),
                },
                is_time_up: waited.zip(passes_after).is_some_and(|(waited, limit)| waited >= limit),
            }
        });
        statuses.collect()
    }

    /// Lets the period of each step with `.every` begin now, so that the host's next decision is about something else.
    pub fn start_periods(&self, host: &mut Snapshot) {
        let starting =
            self.arms.iter().filter(|arm| arm.step.as_ref().is_some_and(|step| step.role == Role::StartsClock));
        for run in starting.flat_map(|arm| &arm.actions) {
            host.state.actions.entry(run.name.to_string()).or_insert_with(|| done_at(host.now));
        }
    }

    /// True if a step that runs beside the host's own decision decides on these facts.
    #[must_use]
    pub fn is_decided_aside(&self, host: &Snapshot) -> bool {
        let deciding = self.deciding_step(host);
        self.site.steps.iter().any(|step| step.is_aside && deciding == Some(&step.name))
    }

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
        self.site.steps.iter().filter(|step| !step.is_aside && step.is_running(host)).filter_map(end).min()
    }

    /// Returns the seconds of the host's present state that its steps have taken. The state's limit begins after them.
    pub(super) fn time_in_steps(&self, host: &Snapshot) -> i64 {
        let over = self.site.steps.iter().filter(|step| !step.is_aside && !step.is_running(host));
        over.filter_map(|step| last_noted(step, host)).max().unwrap_or(0)
    }
}

/// Returns the journal's line of an action that has succeeded at once.
pub(crate) fn done_at(at: u64) -> ActionRecord {
    ActionRecord { status: ActionStatus::Done, tries: 1, at, error: String::new() }
}

/// Returns when a step began, passed or ended last, in seconds since the host entered its state.
fn last_noted(step: &SiteStep, host: &Snapshot) -> Option<i64> {
    let line = host.state.actions.get(&*step.record)?;
    i64::try_from(line.at.saturating_sub(host.state.since) / 1_000_000).ok()
}
