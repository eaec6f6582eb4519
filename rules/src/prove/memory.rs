//! The states that a host can reach, each with what is remembered between states.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::{
    behaviour::{Behaviour, Taken},
    encode::Subject,
    logic::{Bit, Logic, NO},
    solver::Solver,
    term::{Term, Unknown, What},
};
use crate::{
    eval::decide::outcome::{kept, noted},
    ir::{
        decision::OnFailure,
        pack::{Arm, Pack, Verb},
        purpose::Purpose,
        snapshot::{Failure, Host, Instance},
    },
};

/// The facts that only rules change, and the two steps that a tenant takes.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Memory {
    pub(super) has_instance: bool,
    is_released: bool,
    on_tenant_network: bool,
    failure: Option<Arc<str>>,
    notes: BTreeMap<String, String>,
}

impl Memory {
    /// What it says of the host.
    pub(super) fn bits(&self, logic: &Logic, pack: &Pack) -> Vec<Bit> {
        let flags = [
            (Instance::present, self.has_instance),
            (Instance::deletion_requested, self.is_released),
            (Host::use_admin_network, !self.on_tenant_network),
        ];
        let failure = logic.is(&logic.fact(Failure::cause, None), &self.failure.clone().unwrap_or_default());
        let notes = pack.notes.iter().map(|note| {
            let term = Term::Unknown(Unknown { dpu: None, what: What::Note(Arc::clone(&note.name)) });
            logic.is(&term, &self.notes.get(&*note.name).map_or("", String::as_str).into())
        });
        flags.into_iter().map(|(fact, holds)| logic.holds(fact).is(holds)).chain([failure]).chain(notes).collect()
    }

    /// After an arm's actions. One that may fail without holding the host back has happened or not.
    fn after_actions(&self, arm: &Arm, may_fail: bool) -> BTreeSet<Self> {
        let mut all = BTreeSet::from([self.clone()]);
        for action in &arm.actions {
            let done = all.iter().cloned().map(|memory| match &*action.name {
                "network.use_tenant" => Self { on_tenant_network: true, ..memory },
                "network.use_admin" => Self { on_tenant_network: false, ..memory },
                "instance.release_and_force_restart" => Self { has_instance: false, is_released: false, ..memory },
                _ => memory,
            });
            let undone = all.iter().filter(|_| may_fail || action.on_failure == OnFailure::Ignore).cloned();
            all = done.chain(undone).collect();
        }
        all
    }
}

/// How a host has come to a state.
#[derive(Clone, Copy)]
pub(super) enum Step<'a> {
    Start,
    /// It is in a state that no rule leads to, and like the others of its group. No violation rests on that.
    Assumed,
    Arm(Taken<'a>),
    /// It gets an instance, in this visit or while it leaves that.
    Allocation(usize),
    Release,
    /// Another DPU has changed what is remembered.
    OtherDpu,
}

/// A state that a host, or one of its DPUs, can be in.
pub(super) struct Visit<'a> {
    pub(super) state: usize,
    pub(super) memory: Memory,
    /// The visit before, and the step from there.
    pub(super) from: (usize, Step<'a>),
}

/// All visits, the nearest first, and each state's formulas.
pub(super) struct Reach<'a> {
    subject: Subject<'a>,
    pub(super) states: Vec<(Behaviour<'a>, Solver<'a>)>,
    pub(super) visits: Vec<Visit<'a>>,
    known: BTreeSet<(usize, Memory)>,
    /// What a DPU's step can make of a memory while another DPU stays.
    drifts: BTreeMap<Memory, BTreeSet<Memory>>,
}

impl<'a> Reach<'a> {
    pub(super) fn of(subject: Subject<'a>) -> Self {
        let pack = subject.pack;
        let states =
            pack.states.iter().map(|state| (Behaviour::of(subject, state), Solver::new(subject.logic))).collect();
        let mut all = Self { subject, states, visits: Vec::new(), known: BTreeSet::new(), drifts: BTreeMap::new() };
        let entries = pack.states.iter().filter(|state| state.entry).map(|state| state.path.as_str());
        // Hosts can be taken over in a free state. The default counts too, so that no declaration narrows a proof.
        let free = pack.names_for(Purpose::Free).into_iter().chain(Purpose::Free.defaults().iter().copied());
        for start in free.chain([pack.initial.as_str()]).chain(entries).filter_map(|path| pack.by_path.get(path)) {
            all.add(*start, Memory::default(), (0, Step::Start));
        }
        all.spread(0);
        // No rule leads to a state of an older release. Its hosts are like those of its group.
        let (reached, group) = (all.visits.len(), |state: usize| {
            pack.states.get(state).and_then(|state| state.path.as_str().split('/').next())
        });
        let visited: BTreeSet<usize> = all.visits.iter().map(|visit| visit.state).collect();
        for state in (0..pack.states.len()).filter(|state| !visited.contains(state)) {
            let alike = all.visits.iter().take(reached).filter(|visit| group(visit.state) == group(state));
            let mut memories: BTreeSet<_> =
                alike.map(|visit| Memory { notes: BTreeMap::new(), ..visit.memory.clone() }).collect();
            memories.extend(memories.is_empty().then(Memory::default));
            memories.into_iter().for_each(|memory| all.add(state, memory, (0, Step::Assumed)));
        }
        all.spread(reached);
        all
    }

    fn add(&mut self, state: usize, memory: Memory, from: (usize, Step<'a>)) {
        if self.subject.logic.spend(200) && self.known.insert((state, memory.clone())) {
            self.visits.push(Visit { state, memory, from });
        }
    }

    fn spread(&mut self, mut next: usize) {
        while let Some(visit) = self.visits.get(next).filter(|_| !self.subject.logic.is_spent()) {
            self.leave(next, visit.state, &visit.memory.clone());
            next += 1;
        }
    }

    /// Adds all visits that can follow one.
    fn leave(&mut self, visit: usize, state: usize, memory: &Memory) {
        let Subject { logic, pack, .. } = self.subject;
        let Some((behaviour, _)) = self.states.get(state) else { return };
        let (arms, takes_instance, declared) = (behaviour.taken.clone(), behaviour.takes_instance, behaviour.state);
        let remembered = memory.bits(logic, pack);
        let may_hold = |all: &mut Self, when| {
            all.states.get_mut(state).is_some_and(|(_, solver)| solver.may_hold(&[&remembered[..], &[when]].concat()))
        };
        if memory.has_instance {
            self.add(state, Memory { is_released: true, ..memory.clone() }, (visit, Step::Release));
        }
        // The decision may be under way when the instance arrives.
        let is_free = !memory.has_instance && takes_instance != NO && may_hold(self, takes_instance);
        let allocated = |memory: &Memory| Memory { has_instance: true, ..memory.clone() };
        if is_free {
            self.add(state, allocated(memory), (visit, Step::Allocation(visit)));
        }
        for taken in arms {
            let after = successors(pack, state, memory, &taken);
            let is_new = |(state, after): &(usize, Memory)| {
                is_free || taken.is_for_dpu && after != memory || !self.known.contains(&(*state, after.clone()))
            };
            if !after.iter().any(is_new) || !may_hold(self, taken.when) {
                continue;
            }
            for (to, after) in after {
                if taken.is_for_dpu
                    && pack.states.get(to).is_some_and(|to| to.of_dpu)
                    && !matches!(taken.arm.verb, Verb::HostGo(_))
                {
                    self.drift(memory, after.clone());
                }
                self.add(to, after.clone(), (visit, Step::Arm(taken)));
                if is_free
                    && let Some(entered) = self.visits.iter().rposition(|one| one.state == to && one.memory == after)
                {
                    self.add(to, allocated(&after), (entered, Step::Allocation(visit)));
                }
            }
        }
        if declared.of_dpu {
            // The host keeps the notes of its least advanced DPU's state.
            if !declared.aside {
                self.drift(
                    memory,
                    Memory { notes: kept(&memory.notes, &pack.notes, &declared.path), ..memory.clone() },
                );
            }
            for after in self.drifts.get(memory).cloned().unwrap_or_default() {
                self.add(state, after, (visit, Step::OtherDpu));
            }
        }
    }

    fn drift(&mut self, before: &Memory, after: Memory) {
        if *before != after && self.drifts.entry(before.clone()).or_default().insert(after.clone()) {
            let is_of_dpu = |state: usize| self.subject.pack.states.get(state).is_some_and(|state| state.of_dpu);
            let others =
                self.visits.iter().enumerate().filter(|(_, visit)| visit.memory == *before && is_of_dpu(visit.state));
            for (visit, state) in others.map(|(number, visit)| (number, visit.state)).collect::<Vec<_>>() {
                self.add(state, after.clone(), (visit, Step::OtherDpu));
            }
        }
    }

    /// The visits that lead to one, from the start on.
    pub(super) fn way_to(&self, visit: usize) -> Vec<&Visit<'a>> {
        let before = |visit: &&Visit<'a>| {
            self.visits.get(visit.from.0).filter(|_| !matches!(visit.from.1, Step::Start | Step::Assumed))
        };
        let mut way: Vec<_> = std::iter::successors(self.visits.get(visit), before).collect();
        way.reverse();
        way
    }
}

/// The states and memories after an arm.
fn successors(
    pack: &Pack,
    state: usize,
    memory: &Memory,
    Taken { arm, is_for_dpu, .. }: &Taken<'_>,
) -> Vec<(usize, Memory)> {
    let keep = |notes: &BTreeMap<String, String>, to: usize| match pack.states.get(to) {
        Some(to) if !(*is_for_dpu && to.of_dpu && !matches!(arm.verb, Verb::HostGo(_))) => {
            kept(notes, &pack.notes, &to.path)
        }
        _ => notes.clone(),
    };
    let (mut decided, mut targets) = (memory.clone(), vec![state]);
    match arm.verb {
        // A DPU has notes of its own, and its move records no failure.
        Verb::Go(to) if *is_for_dpu => targets = vec![to],
        Verb::Go(to) | Verb::HostGo(to) => {
            decided.notes = noted(keep(&memory.notes, to), &arm.notes);
            decided.failure = arm.cause.clone().or(decided.failure.filter(|_| !arm.clears_failure));
            targets = [to].into_iter().chain(arm.split.as_ref().and_then(|(_, others)| *others)).collect();
            // DPUs that stay where they are go on with what is remembered now.
            let stay = pack.states.get(to).is_some_and(|to| to.of_dpu)
                && arm.split.as_ref().is_some_and(|(_, others)| others.is_none());
            targets.extend(pack.states.get(state).filter(|from| stay && from.of_dpu).map(|_| state));
        }
        Verb::Delete => targets.clear(),
        Verb::Wait(_) | Verb::Fail(_) | Verb::Pass { .. } => {}
    }
    let mut all: Vec<_> = decided
        .after_actions(arm, false)
        .iter()
        .flat_map(|after| targets.iter().map(|to| (*to, after.clone())))
        .collect();
    for action in &arm.actions {
        let OnFailure::Go(to) = &action.on_failure else { continue };
        let Some(to) = pack.by_path.get(to.as_str()).copied() else { continue };
        let fallen = Memory { notes: keep(&decided.notes, to), ..memory.clone() };
        all.extend(fallen.after_actions(arm, true).into_iter().map(|after| (to, after)));
    }
    all
}
