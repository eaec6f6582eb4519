//! Items that exist only because a release has offered them. The product calls none, and each names its successor.

use crate::{
    eval::RuleSet,
    ir::{
        invariant::Invariant,
        snapshot::Snapshot,
        trace::{ArmResult, TraceStep},
    },
    prove::{ImpactOf, Proof},
};

impl RuleSet {
    /// The rules whose arms have the actions of the host's decision: names of rules for any state, or paths of states.
    #[must_use]
    #[deprecated(note = "use the trace of `explain`")]
    pub fn acting_rules(&self, snapshot: &Snapshot) -> Vec<String> {
        let steps = self.decide(snapshot).trace.steps;
        let applied = steps.iter().filter(|step| matches!(step.result, ArmResult::Taken | ArmResult::Blocked));
        let name = |step: &TraceStep| {
            let arm = self.arms.get(step.arm as usize).filter(|arm| !arm.actions.is_empty())?;
            let state = self.states.iter().find(|state| state.arms.contains(&(step.arm as usize)));
            arm.rule.as_deref().or(state.map(|state| state.path.as_str())).map(str::to_owned)
        };
        applied.filter_map(name).collect()
    }

    /// Whether the pack has a `never` line.
    #[must_use]
    #[deprecated(note = "every pack is proved against the built-in conditions: use `prove_safety`")]
    pub fn declares_invariants(&self) -> bool {
        !self.invariants.is_empty()
    }

    /// Decides for this pack the invariants in a file of another, as far as they read no health report.
    #[must_use]
    #[deprecated(note = "every pack is proved against the built-in conditions: use `prove_safety`")]
    pub fn prove_those_of(&self, other: &Self, file: &str, impacts: ImpactOf) -> Vec<Proof> {
        let fits = |one: &&Invariant| {
            *one.place.file == *file && one.conditions.iter().all(|(guard, _)| guard.reads.reports.is_empty())
        };
        self.decide_all(&Vec::from_iter(other.invariants.iter().filter(fits)), impacts)
    }
}
