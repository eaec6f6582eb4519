//! The conditions of the table of risks as formulas. It follows `ir::harm::condition`.

use super::{
    logic::{Atom, Bit, Logic, YES},
    term::{DpuNumber, OWN_DPUS, Term, Unknown, What},
};
use crate::ir::{
    harm::condition::Condition,
    pack::Pack,
    snapshot::{ActionStatus, FactId, fact_by_id},
    state_path::StatePath,
};

impl Logic {
    /// Returns the hosts in `state` for which the condition holds.
    pub(super) fn meets(&self, condition: Condition, pack: &Pack, state: &StatePath) -> Bit {
        let meets = |part: &Condition| self.meets(*part, pack, state);
        match condition {
            Condition::True(fact) => self.and(self.has_fact(fact, None), self.holds(fact)),
            Condition::Is(fact, text) => {
                self.and(self.has_fact(fact, None), self.is(&self.fact(fact, None), &text.into()))
            }
            Condition::AnyDpu(facts) => {
                let fits = |dpu| self.all(facts.iter().map(|fact| self.holds_for_dpu(*fact, dpu)));
                let among_own = self.any((0..OWN_DPUS).map(|dpu| self.and(self.has_dpu(dpu), fits(dpu))));
                self.or(among_own, self.further(OWN_DPUS, fits(OWN_DPUS)))
            }
            Condition::Done(action) => {
                let status = Term::Unknown(Unknown { dpu: None, what: What::Status(action.into()) });
                self.is(&status, &ActionStatus::Done.as_str().into())
            }
            Condition::StateFor(purpose) => YES.is(pack.purposes.includes_with_defaults(purpose, state.as_str())),
            Condition::Not(part) => !meets(part),
            Condition::All(parts) => self.all(parts.iter().map(meets)),
            Condition::Any(parts) => self.any(parts.iter().map(meets)),
        }
    }

    fn holds_for_dpu(&self, fact: FactId, dpu: DpuNumber) -> Bit {
        self.and(self.has_fact(fact, Some(dpu)), self.atom(Atom::True(self.fact(fact, Some(dpu)))))
    }

    fn has_fact(&self, fact: FactId, dpu: Option<DpuNumber>) -> Bit {
        let can_be_missing = fact_by_id(fact).is_some_and(|fact| fact.reported || fact.optional);
        match self.fact(fact, dpu) {
            Term::Unknown(unknown) if can_be_missing => self.atom(Atom::Known(unknown)),
            _ => YES,
        }
    }
}
