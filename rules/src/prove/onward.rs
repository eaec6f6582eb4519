//! Follows a host through the states that it passes by itself, until it is free or in use again.
//!
//! Every state can be reached from nearly every other. So this leaves out the ways that need a further request, and the
//! rules for any state, which do not depend on where the host was sent.

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use super::{
    behaviour::Behaviour,
    effect::Effect,
    encode::Subject,
    logic::Bit,
    memory::{Memory, successors},
    solver::Solver,
};
use crate::ir::{
    pack::{DeclaredState, Pack},
    purpose::Purpose,
};

/// The work of looking at one position.
const STEPS_OF_POSITION: u64 = 20;

/// A state with what is remembered there.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Position {
    pub(super) state: usize,
    pub(super) memory: Memory,
    /// The formula that says that nothing further is requested.
    pub(super) unasked: Bit,
}

/// Something that can happen to a host on its way.
#[derive(Clone)]
pub(super) struct Ahead {
    pub(super) state: usize,
    pub(super) effect: Effect,
    /// The hosts in that state to which it happens.
    pub(super) hosts: Vec<Bit>,
}

/// What can happen at a position, and the numbers of the positions that can follow.
#[derive(Default)]
pub(super) struct Outlook {
    pub(super) deeds: Vec<Ahead>,
    next: Vec<usize>,
}

/// The ways of one pack, as far as they have been asked for.
pub(super) struct Onward<'a> {
    subject: Subject<'a>,
    /// The pack that it is compared with. In a state that this lacks, the state's own arms may need a request.
    other: &'a Pack,
    states: BTreeMap<usize, (Behaviour<'a>, Solver<'a>)>,
    positions: Vec<Position>,
    numbers: BTreeMap<Position, usize>,
    outlooks: BTreeMap<usize, Rc<Outlook>>,
}

/// True if a way ends in this state.
pub(super) fn is_destination(pack: &Pack, state: &DeclaredState) -> bool {
    pack.is_for(Purpose::Free, &state.path) || pack.is_for(Purpose::InUse, &state.path)
}

impl<'a> Onward<'a> {
    pub(super) fn new(subject: Subject<'a>, other: &'a Pack) -> Self {
        Self {
            subject,
            other,
            states: BTreeMap::new(),
            positions: Vec::new(),
            numbers: BTreeMap::new(),
            outlooks: BTreeMap::new(),
        }
    }

    /// Returns the outlook of every position on the ways from these, the nearest first.
    pub(super) fn ways_from(&mut self, starts: Vec<Position>) -> Vec<Rc<Outlook>> {
        let mut queue: Vec<usize> = starts.into_iter().map(|start| self.number(start)).collect();
        let mut seen = BTreeSet::from_iter(queue.iter().copied());
        let mut all = Vec::new();
        while let Some(number) = queue.get(all.len()).copied()
            && self.subject.logic.spend(STEPS_OF_POSITION)
        {
            let outlook = self.outlook(number);
            queue.extend(outlook.next.iter().copied().filter(|next| seen.insert(*next)));
            all.push(outlook);
        }
        all
    }

    fn number(&mut self, position: Position) -> usize {
        *self.numbers.entry(position).or_insert_with_key(|position| {
            self.positions.push(position.clone());
            self.positions.len() - 1
        })
    }

    fn outlook(&mut self, number: usize) -> Rc<Outlook> {
        if let Some(known) = self.outlooks.get(&number) {
            return Rc::clone(known);
        }
        let outlook = Rc::new(self.look_out(number).unwrap_or_default());
        self.outlooks.insert(number, Rc::clone(&outlook));
        outlook
    }

    fn look_out(&mut self, number: usize) -> Option<Outlook> {
        let Subject { logic, pack, .. } = self.subject;
        let Position { state, memory, unasked } = self.positions.get(number)?.clone();
        let declared = pack.states.get(state)?;
        let mut known = memory.bits(logic, pack);
        let is_shared = self.other.has_state(&declared.path);
        if is_shared {
            if is_destination(pack, declared) {
                return None;
            }
            known.push(unasked);
        }
        let (behaviour, solver) =
            self.states.entry(state).or_insert_with(|| (Behaviour::of(self.subject, declared), Solver::new(logic)));
        let hosts = |when: Bit| [&known[..], &[when]].concat();

        let mut skipped = Vec::new();
        let mut next = Vec::new();
        for taken in &behaviour.taken {
            // A new rule's work in a new state is told here, because the old pack has nothing to compare it with.
            let is_general = taken.arm.rule.as_ref().is_some_and(|rule| is_shared || self.other.has_rule(rule));
            if is_general {
                skipped.push(&taken.arm.place);
            } else if solver.may_hold(&hosts(taken.when)) {
                next.extend(successors(pack, state, &memory, taken));
            }
        }
        let mut deeds = Vec::new();
        for (effect, when, place, _) in behaviour.deeds() {
            let is_deed = matches!(effect, Effect::Does(_) | Effect::Deletes | Effect::Enters(_));
            if is_deed && !skipped.contains(&place) && solver.may_hold(&hosts(when)) {
                deeds.push(Ahead { state, effect, hosts: hosts(when) });
            }
        }
        let next = next.into_iter().map(|(state, memory)| self.number(Position { state, memory, unasked })).collect();
        Some(Outlook { deeds, next })
    }
}
