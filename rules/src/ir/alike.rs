//! Whether two packs treat the hosts in a state alike, found by comparing what they declare. States, arms and gates are
//! taken apart without `..`, so that a new field has to be considered here.

use crate::ir::{
    guard::TimeLimit,
    pack::{Arm, DeclaredState, Gate, Pack, Verb},
    state_path::StatePath,
    view::Views,
};

impl Pack {
    /// Whether a host in this state stays under both packs or under neither, whatever its facts are, and then with the same
    /// reason, actions, timers and time limit, the same boot, task of its discovery image and status for its tenant, and
    /// the same effects of its alerts. Only the place in the words of a failed guard can differ.
    ///
    /// It is false for states of DPUs, whose hosts are decided by several states.
    #[must_use]
    pub fn holds_alike(&self, other: &Self, state: &StatePath) -> bool {
        let (Some(one), Some(two)) = (self.state(state), other.state(state)) else { return false };
        let DeclaredState {
            path: _,
            place: _,
            kind,
            of_dpu,
            barrier: _,
            aside: _,
            entry: _,
            sla,
            any_arms,
            arms,
            reads: _,
        } = one;
        let limit = |limit: &TimeLimit| limit.expr.clone();
        !of_dpu
            && !two.of_dpu
            && *kind == two.kind
            && sla.as_ref().map(limit) == two.sla.as_ref().map(limit)
            && self.comparable_arms(any_arms).eq(other.comparable_arms(&two.any_arms))
            && self.comparable_arms(arms).eq(other.comparable_arms(&two.arms))
            && self.shared_by_all_states() == other.shared_by_all_states()
    }

    fn shared_by_all_states(&self) -> impl PartialEq {
        let Self { reports, no_sla_while, views, purposes, probes, classifications, .. } = self;
        let Views { tenant, boots, consoles, infiniband_members, pins, scout, prevents, judged_by } = views;
        (
            reports,
            no_sla_while,
            tenant,
            boots,
            consoles,
            (infiniband_members, pins),
            scout,
            prevents,
            judged_by,
            purposes,
            probes,
            classifications,
        )
    }

    /// Arms without their places, and with names for the numbers of states and gates, which differ between packs.
    pub(crate) fn comparable_arms<'a>(&'a self, arms: &'a [usize]) -> impl Iterator<Item = impl PartialEq> {
        let path = |state: usize| self.states.get(state).map(|state| &state.path);
        arms.iter().filter_map(|arm| self.arms.get(*arm)).map(move |arm| {
            let Arm {
                place: _,
                rule: _,
                verb,
                conditions,
                select,
                split,
                actions,
                computed,
                counts,
                resets,
                notes,
                cause,
                clears_failure,
                may_interrupt,
                may_retire,
                step,
            } = arm;
            let (to, gate, reason) = match verb {
                Verb::Go(to) | Verb::HostGo(to) => (path(*to), None, None),
                Verb::Pass { gate, or_fail } => (None, self.gates.get(*gate).map(|gate| (gate, or_fail)), None),
                Verb::Wait(reason) | Verb::Fail(reason) => (None, None, Some(reason)),
                Verb::Delete => (None, None, None),
            };
            let gate = gate.map(|(Gate { name, place: _, guard, reason }, or_fail)| (name, guard, reason, or_fail));
            let split = split.as_ref().map(|(guard, others)| (guard, others.and_then(path)));
            let effects = (actions, computed, counts, resets, notes, cause, clears_failure, may_interrupt, may_retire);
            (std::mem::discriminant(verb), to, gate, reason, conditions, select, split, effects, step)
        })
    }
}
