//! Finds what two packs do differently in each state, and the edit that causes it.
//!
//! Arms are tried in order. So a host that is decided otherwise ends at an edited arm, in the new pack or in the
//! old one. If it does so in neither, the cause is outside the arms, as in a health report.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    behaviour::Behaviour,
    change::Change,
    edits::{Edit, EditedArm, Edits},
    effect::Effect,
    logic::{Bit, NO},
    solver::Solver,
};
use crate::ir::diagnostic::Place;

/// Some of the hosts in a state of the new pack.
#[derive(Debug, Clone, Copy)]
pub(super) struct HostsIn {
    pub(super) state: usize,
    pub(super) when: Bit,
}

/// What one edit changes at once.
#[derive(Default)]
pub(super) struct Blamed {
    pub(super) changes: BTreeMap<Change, Vec<HostsIn>>,
    /// The changes that come from more than arms being passed over.
    pub(super) own: BTreeSet<Change>,
    /// The new effects that the edited lines do not have themselves. Hosts only get to the unchanged arms that have them.
    pub(super) of_other_arms: BTreeSet<Change>,
    /// The places in the old pack of other arms that some hosts no longer reach.
    pub(super) passed_over: BTreeSet<Place>,
}

/// All changes by their edits. Those for which no edit is found are under `None`.
pub(super) struct Blame<'a> {
    pub(super) edits: Edits<'a>,
    /// The questions to the report that hosts are judged by.
    alerts: Vec<Effect>,
    beside_arms: BTreeMap<Effect, Option<Edit>>,
    pub(super) by_edit: BTreeMap<Option<Edit>, Blamed>,
}

impl<'a> Blame<'a> {
    pub(super) fn new(edits: Edits<'a>, alerts: Vec<Effect>) -> Self {
        Self { edits, alerts, beside_arms: BTreeMap::new(), by_edit: BTreeMap::new() }
    }

    /// Adds the changes in a state that both packs have.
    pub(super) fn add_state(
        &mut self,
        state: usize,
        old: &Behaviour<'_>,
        new: &Behaviour<'_>,
        solver: &mut Solver<'_>,
    ) {
        let logic = new.of_host.logic;
        let edited = self.edits.arms_in(new.state);
        let old_deeds = old.deeds();
        let new_deeds = new.deeds();
        for (change, mut unexplained) in differences(old, new, &self.alerts) {
            let arms = if change.effect.is_of_arms() { &edited[..] } else { &[] };
            for arm in arms {
                let ends_there = ends_at(arm, old, new, &change.effect);
                let when = logic.and(unexplained, ends_there);
                unexplained = logic.and(unexplained, !ends_there);
                if when == NO || !solver.may_hold_with_any_dpus(&[when]) {
                    continue;
                }
                let blamed = self.by_edit.entry(Some(arm.edit.clone())).or_default();
                let edited_place = arm.new.and_then(|number| Some(&new.of_host.subject.pack.arms.get(number)?.place));
                if new_deeds
                    .iter()
                    .any(|(effect, _, place, _)| *effect == change.effect && Some(*place) == edited_place)
                {
                    blamed.of_other_arms.remove(&change);
                } else if !blamed.changes.contains_key(&change) {
                    blamed.of_other_arms.insert(change.clone());
                }
                blamed.changes.entry(change.clone()).or_default().push(HostsIn { state, when });
                if change.is_new || change.effect == Effect::Allocatable {
                    blamed.own.insert(change.clone());
                    continue;
                }
                let former = arm.old.and_then(|number| old.of_host.subject.pack.arms.get(number));
                for (effect, did, place, _) in &old_deeds {
                    if *effect != change.effect || !solver.may_hold(&[when, *did]) {
                        continue;
                    }
                    if former.is_some_and(|former| former.place == **place) {
                        blamed.own.insert(change.clone());
                    } else {
                        blamed.passed_over.insert((*place).clone());
                    }
                }
            }
            if unexplained != NO && solver.may_hold_with_any_dpus(&[unexplained]) {
                self.add_beside_arms(change, HostsIn { state, when: unexplained });
            }
        }
    }

    fn add_beside_arms(&mut self, change: Change, hosts: HostsIn) {
        let edit =
            self.beside_arms.entry(change.effect.clone()).or_insert_with(|| self.edits.beside_arms(&change.effect));
        let blamed = self.by_edit.entry(edit.clone()).or_default();
        blamed.own.insert(change.clone());
        blamed.changes.entry(change).or_default().push(hosts);
    }
}

/// Returns the hosts that end at an edited arm in one of the packs.
fn ends_at(arm: &EditedArm, old: &Behaviour<'_>, new: &Behaviour<'_>, effect: &Effect) -> Bit {
    let before = arm.old.map_or(NO, |number| old.ends_at(number, effect));
    let after = arm.new.map_or(NO, |number| new.ends_at(number, effect));
    new.of_host.logic.or(before, after)
}

/// Returns each change whose formulas differ, with its hosts. All differences of whole decisions count as the same change.
fn differences(old: &Behaviour<'_>, new: &Behaviour<'_>, alerts: &[Effect]) -> Vec<(Change, Bit)> {
    let logic = new.of_host.logic;
    let old = old.effects(alerts);
    let new = new.effects(alerts);
    let mut all = Vec::new();
    for effect in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
        let before = old.get(effect).copied().unwrap_or(NO);
        let after = new.get(effect).copied().unwrap_or(NO);
        let gained = logic.and(after, !before);
        let lost = logic.and(before, !after);
        if matches!(effect, Effect::Decides(_)) {
            all.push((Change { is_new: true, effect: Effect::Decides(String::new()) }, logic.or(gained, lost)));
        } else {
            all.push((Change { is_new: true, effect: effect.clone() }, gained));
            all.push((Change { is_new: false, effect: effect.clone() }, lost));
        }
    }
    all.retain(|(_, when)| *when != NO);
    all
}
