//! Looks past the violations of an invariant that a pack inherits. A verdict has only the first violation, which could
//! hide a new one.

use std::collections::BTreeSet;

use super::{
    effect::ImpactOf,
    harms::rule_in_words,
    invariants::{Proof, Prover, Verdict},
    violation::Violation,
};
use crate::{
    eval::RuleSet,
    ir::{diagnostic::Place, invariant::Invariant},
};

impl RuleSet {
    /// Returns a violation of the invariant of `proof` that `baseline` does not have. All are new if the baseline does
    /// not declare the same invariant.
    #[must_use]
    pub fn new_violation(
        &self,
        proof: &Proof,
        baseline: &Self,
        impacts: ImpactOf,
        exempt_rules: &[String],
    ) -> Option<Violation> {
        let Verdict::Violated(first) = &proof.verdict else { return None };
        let invariant = self.invariants.iter().find(|one| one.place == proof.at && *one.name == proof.never)?;
        let is_same =
            |former: &&Invariant| former.events == invariant.events && former.conditions == invariant.conditions;
        let Some(former) = baseline.invariants.iter().find(is_same) else { return Some(first.clone()) };

        let mut inherited = BTreeSet::new();
        baseline.decide_then(&[], impacts, exempt_rules, |prover| {
            while let Some(found) = prover.violation_beside(former, &inherited) {
                if !inherited.insert(key(baseline, &found.what, &found.by)) {
                    break;
                }
            }
        });
        let mut found = None;
        self.decide_then(&[], impacts, exempt_rules, |prover| found = prover.violation_beside(invariant, &inherited));
        found
    }
}

impl Prover<'_> {
    /// Returns the first violation whose [`key`] is not among `known`.
    fn violation_beside(&mut self, invariant: &Invariant, known: &BTreeSet<String>) -> Option<Violation> {
        let mut suspects = self.suspects(invariant);
        for (state, here) in self.rules.states.iter().zip(&mut suspects) {
            here.retain(|(effect, _, place)| {
                let what = format!("{} in {}", effect.describe(), state.path);
                !known.contains(&key(self.rules, &what, place))
            });
        }
        match self.decide_among(invariant, &suspects) {
            Verdict::Violated(found) => Some(found),
            _ => None,
        }
    }
}

/// Names a violation by what happens and by its arm, wherever that is written.
fn key(rules: &RuleSet, what: &str, by: &Place) -> String {
    let arm = rules.arms.iter().find(|arm| arm.place == *by);
    format!("{what}{}", arm.map(rule_in_words).unwrap_or_default())
}
