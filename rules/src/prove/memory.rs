//! The states that a host can reach, each with what is remembered between states.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::{
    behaviour::{Behaviour, Taken},
    encode::Subject,
    logic::{Bit, Logic, NO, YES},
    solver::Solver,
    tenancy::{Signs, shows_work},
    term::{Term, Unknown, What},
};
use crate::{
    eval::decide::outcome::{kept, noted},
    ir::{
        decision::OnFailure,
        harm::deed::{ENDING_SYSTEM, RELEASE_INSTANCE, Requested, USE_ADMIN_NETWORK, USE_TENANT_NETWORK},
        pack::{Arm, Pack, Verb, targets},
        purpose::Purpose,
        snapshot::{Consent, FactId, Failure, Host, Instance, Requests, Tenancy},
    },
};

/// The requests that agree to one deed, which can come some states after the arm that has read them.
const SINGLE_REQUESTS: [FactId; 4] =
    [Instance::reboot_requested, Requests::maintenance_approved, Requests::decommission, Requests::force_delete];

/// The facts that only rules change, the steps that a tenant takes, and what the interlocks remember.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Memory {
    pub(super) has_instance: bool,
    is_released: bool,
    on_tenant_network: bool,
    /// These four are the facts of [`Tenancy`].
    pub(super) is_in_use: bool,
    system_may_run: bool,
    is_restarted: bool,
    consent: Consent,
    /// The tenant's system has come into this state with the host, and no arm has counted or ended it since. Rules
    /// tell by counters and by the journal that they have restarted a host, so those cannot have just any value.
    is_untouched: bool,
    /// The request for which the host has left its state, until an action ends a request.
    pub(super) followed_request: Option<FactId>,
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
            (Tenancy::in_use, self.is_in_use),
            (Tenancy::system_may_run, self.system_may_run),
            (Tenancy::restarted, self.is_restarted),
        ];
        let failure = logic.is(&logic.fact(Failure::cause, None), &self.failure.clone().unwrap_or_default());
        let consent = logic.is(&logic.fact(Tenancy::consent, None), &self.consent.as_str().into());
        let notes = pack.notes.iter().map(|note| {
            let term = Term::Unknown(Unknown { dpu: None, what: What::Note(Arc::clone(&note.name)) });
            logic.is(&term, &self.notes.get(&*note.name).map_or("", String::as_str).into())
        });
        flags
            .into_iter()
            .map(|(fact, holds)| logic.holds(fact).is(holds))
            .chain([failure, consent])
            .chain(notes)
            .collect()
    }

    pub(super) fn is_rented(&self) -> bool {
        self.has_instance && !self.is_released
    }

    /// Returns what the controller notes before it decides a host, each with the hosts for which that is due.
    fn due_notes(&self, logic: &Logic, signs: &Signs) -> Vec<(Bit, Self)> {
        let mut due = Vec::new();
        let is_with_tenant = self.is_rented() && self.failure.is_none();
        if is_with_tenant && self.on_tenant_network && !self.is_in_use {
            due.push((signs.shows_in_use, Self { is_in_use: true, is_restarted: true, ..self.clone() }));
        }
        if self.has_instance && self.on_tenant_network && !self.system_may_run {
            due.push((signs.lets_system_start, Self { system_may_run: true, ..self.clone() }));
        }
        for (consent, is_requested) in signs.requests {
            if is_with_tenant && consent == self.consent {
                let has_host_back = logic.and(signs.shows_in_use, !is_requested);
                due.push((has_host_back, Self { consent: Consent::Nothing, ..self.clone() }));
            }
        }
        due
    }

    /// Returns what follows from the memory for other facts of a host in one state.
    fn consequences(&self, logic: &Logic, signs: &Signs) -> Bit {
        let mut all = YES;
        for (consent, is_requested) in signs.requests {
            if self.is_rented() && consent > self.consent {
                all = logic.and(all, !is_requested);
            }
        }
        if self.is_untouched {
            all = logic.and(all, signs.is_untouched);
        }
        if self.is_rented() && !self.on_tenant_network && !self.is_in_use {
            all = logic.and(all, signs.is_as_offered);
        }
        all
    }

    fn released(&self) -> Self {
        Self { is_released: true, consent: Consent::Nothing, ..self.clone() }
    }

    fn after_action(self, name: &str, taken: &Taken<'_>) -> Self {
        match name {
            USE_TENANT_NETWORK => Self { on_tenant_network: true, ..self },
            USE_ADMIN_NETWORK => Self { on_tenant_network: false, ..self },
            RELEASE_INSTANCE => Self {
                on_tenant_network: self.on_tenant_network,
                failure: self.failure,
                notes: self.notes,
                ..Self::default()
            },
            _ if ENDING_SYSTEM.contains(&name) && !taken.acts_on_dpus() => {
                let is_restarted = self.is_restarted || (self.has_instance && self.on_tenant_network);
                Self { system_may_run: false, is_untouched: false, is_restarted, ..self }
            }
            _ => self,
        }
    }

    /// After an arm's actions. One that may fail without holding the host back has happened or not.
    fn after_actions(&self, taken: &Taken<'_>, may_fail: bool) -> BTreeSet<Self> {
        let mut all = BTreeSet::from([self.clone()]);
        for action in &taken.arm.actions {
            let done = all.iter().cloned().map(|memory| memory.after_action(&action.name, taken)).collect();
            let undone = std::mem::replace(&mut all, done);
            if may_fail || action.on_failure == OnFailure::Ignore {
                all.extend(undone);
            }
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
    /// It gets an instance in this visit.
    Allocation(usize),
    Release,
    /// Another DPU has changed what is remembered.
    OtherDpu,
    /// Somebody has made a request, in these words. Without words, the controller has noted something about the tenant.
    World(&'static str),
}

/// A state that a host, or one of its DPUs, can be in.
pub(super) struct Visit<'a> {
    pub(super) state: usize,
    pub(super) memory: Memory,
    /// All that is known of a host that is decided in this visit.
    pub(super) bits: Vec<Bit>,
    /// The visit before, and the step from there.
    pub(super) from: (usize, Step<'a>),
}

/// All visits, the nearest first, and each state's formulas.
pub(super) struct Reach<'a> {
    subject: Subject<'a>,
    pub(super) states: Vec<(Behaviour<'a>, Solver<'a>)>,
    pub(super) visits: Vec<Visit<'a>>,
    known: BTreeSet<(usize, Memory)>,
    /// The signs of each state.
    signs: Vec<Signs>,
    /// The states that the rules lead to.
    led_to: BTreeSet<usize>,
    /// What a DPU's step can make of a memory while another DPU stays.
    drifts: BTreeMap<Memory, BTreeSet<Memory>>,
}

impl<'a> Reach<'a> {
    pub(super) fn of(subject: Subject<'a>) -> Self {
        let pack = subject.pack;
        let states: Vec<_> =
            pack.states.iter().map(|state| (Behaviour::of(subject, state), Solver::new(subject.logic))).collect();
        let signs = states.iter().map(|(behaviour, _)| Signs::of(behaviour)).collect();
        let mut all = Self {
            subject,
            states,
            visits: Vec::new(),
            known: BTreeSet::new(),
            signs,
            led_to: BTreeSet::new(),
            drifts: BTreeMap::new(),
        };
        let entries = pack.states.iter().filter(|state| state.entry).map(|state| state.path.as_str());
        // Hosts can be taken over in a free state. The default counts too, so that no declaration narrows a proof.
        let free = pack.names_for(Purpose::Free).into_iter().chain(Purpose::Free.defaults().iter().copied());
        for start in free.chain([pack.initial.as_str()]).chain(entries).filter_map(|path| pack.by_path.get(path)) {
            all.add(*start, Memory::default(), (0, Step::Start));
        }
        all.spread(0);
        let reached = all.visits.len();
        all.led_to = all.visits.iter().map(|visit| visit.state).collect();
        for state in 0..pack.states.len() {
            if !all.is_led_to(state) {
                for memory in all.assumed_memories(state) {
                    all.add(state, memory, (0, Step::Assumed));
                }
            }
        }
        all.spread(reached);
        all
    }

    /// False for a state that only holds hosts of older rules.
    pub(super) fn is_led_to(&self, state: usize) -> bool {
        self.led_to.contains(&state)
    }

    /// Returns the memories of hosts in a state that no rule leads to. They are like those in the states of its group
    /// that it leads to, or else like all of its group. Hosts in a state for `in_use` are like those in the others.
    fn assumed_memories(&self, state: usize) -> BTreeSet<Memory> {
        let pack = self.subject.pack;
        let group = |state: usize| pack.states.get(state).and_then(|state| state.path.as_str().split('/').next());
        let mut alike = self.next_led_to(state);
        alike.retain(|other| group(*other) == group(state));
        if is_for(pack, Purpose::InUse, state) {
            alike = self.led_to.iter().copied().filter(|other| is_for(pack, Purpose::InUse, *other)).collect();
        }
        if alike.is_empty() {
            alike = self.led_to.iter().copied().filter(|other| group(*other) == group(state)).collect();
        }
        if alike.is_empty() {
            return BTreeSet::from([Memory::default()]);
        }
        let visits = self.visits.iter().filter(|visit| alike.contains(&visit.state));
        let Some(path) = pack.states.get(state).map(|state| &state.path) else { return BTreeSet::new() };
        let assumed = |memory: &Memory| Memory {
            notes: kept(&memory.notes, &pack.notes, path),
            is_untouched: false,
            ..memory.clone()
        };
        visits.map(|visit| assumed(&visit.memory)).collect()
    }

    /// Returns the first states on the ways from this one that other rules lead to.
    fn next_led_to(&self, state: usize) -> BTreeSet<usize> {
        let pack = self.subject.pack;
        let mut seen = BTreeSet::new();
        let mut open = vec![state];
        while let Some(next) = open.pop() {
            if seen.insert(next) && !self.is_led_to(next) {
                let arms = pack.states.get(next).into_iter().flat_map(|state| &state.arms);
                open.extend(arms.filter_map(|arm| pack.arms.get(*arm)).flat_map(|arm| targets(arm, pack)));
            }
        }
        &seen & &self.led_to
    }

    fn add(&mut self, state: usize, memory: Memory, from: (usize, Step<'a>)) {
        if self.subject.logic.spend(200) && self.known.insert((state, memory.clone())) {
            self.visits.push(Visit { state, memory, bits: Vec::new(), from });
        }
    }

    /// False if the formula holds for no host of the visit.
    pub(super) fn may_hold(&mut self, visit: usize, hosts: Bit) -> bool {
        let Some(visit) = self.visits.get(visit) else { return false };
        let Some((_, solver)) = self.states.get_mut(visit.state) else { return false };
        hosts != NO && solver.may_hold(&[&visit.bits[..], &[hosts]].concat())
    }

    fn constrain(&mut self, visit: usize, bits: impl IntoIterator<Item = Bit>) {
        if let Some(visit) = self.visits.get_mut(visit) {
            visit.bits.extend(bits);
        }
    }

    /// Sets what is known of a visit's hosts, and adds the visits that follow it without a decision.
    fn settle(&mut self, visit: usize, state: usize, memory: &Memory) {
        let Subject { logic, pack, .. } = self.subject;
        let Some(signs) = self.signs.get(state).copied() else { return };
        self.constrain(visit, memory.bits(logic, pack));
        self.constrain(visit, [memory.consequences(logic, &signs)]);
        for (is_due, noted) in memory.due_notes(logic, &signs) {
            if self.may_hold(visit, is_due) {
                self.add(state, noted, (visit, Step::World("")));
                self.constrain(visit, [!is_due]);
            }
        }
        if !memory.is_rented() {
            return;
        }
        self.add(state, memory.released(), (visit, Step::Release));
        for (consent, words) in [
            (Consent::Interruptions, "(a reinstallation, an update or a retry is requested)"),
            (Consent::DpuInstallation, "(an installation of its DPUs is approved)"),
        ] {
            if consent > memory.consent {
                self.add(state, Memory { consent, ..memory.clone() }, (visit, Step::World(words)));
            }
        }
    }

    /// Returns the request without which the arm does not move a host of this visit.
    fn request_of(&mut self, visit: usize, taken: &Taken<'a>) -> Option<FactId> {
        let logic = self.subject.logic;
        let read = taken.arm.conditions.iter().flat_map(|(guard, _)| &guard.reads.facts).map(|fact| fact.id);
        let mut requests = read.filter(|fact| SINGLE_REQUESTS.contains(fact));
        requests.find(|request| !self.may_hold(visit, logic.and(taken.when, !logic.holds(*request))))
    }

    /// Returns all arms that can take a host out of its tenant's use in the way that leads to this visit.
    pub(super) fn departures(&mut self, visit: usize) -> Vec<&'a Arm> {
        let pack = self.subject.pack;
        let way = self.way_to(visit);
        let Some(last_use) = way.iter().rposition(|visit| is_for(pack, Purpose::InUse, visit.state)) else {
            return Vec::new();
        };
        let Some([left, entered, ..]) = way.get(last_use..) else { return Vec::new() };
        let (from, _) = entered.from;
        let mut arms = self.states.get(left.state).map(|(behaviour, _)| behaviour.taken.clone()).unwrap_or_default();
        arms.retain(|taken| targets(taken.arm, pack).contains(&entered.state));
        arms.into_iter().filter(|taken| self.may_hold(from, taken.when)).map(|taken| taken.arm).collect()
    }

    fn spread(&mut self, mut next: usize) {
        while !self.subject.logic.is_spent()
            && let Some(visit) = self.visits.get(next)
        {
            self.leave(next, visit.state, &visit.memory.clone());
            next += 1;
        }
    }

    /// Adds all visits that can follow one.
    fn leave(&mut self, visit: usize, state: usize, memory: &Memory) {
        let pack = self.subject.pack;
        let Some((behaviour, _)) = self.states.get(state) else { return };
        let (arms, takes_instance, declared) = (behaviour.taken.clone(), behaviour.takes_instance, behaviour.state);
        self.settle(visit, state, memory);
        // The controller drops a move that is under way when the instance arrives.
        if !memory.has_instance && self.may_hold(visit, takes_instance) {
            self.add(state, Memory { has_instance: true, ..memory.clone() }, (visit, Step::Allocation(visit)));
        }
        for taken in arms {
            let mut after = successors(pack, state, memory, &taken);
            for (to, after) in &mut after {
                if *to != state && keeps_request(pack, taken.arm, *to) {
                    after.followed_request = self.request_of(visit, &taken).or(after.followed_request);
                }
            }
            let is_new = |(state, after): &(usize, Memory)| {
                taken.is_for_dpu && after != memory || !self.known.contains(&(*state, after.clone()))
            };
            if !after.iter().any(is_new) || !self.may_hold(visit, taken.when) {
                continue;
            }
            for (to, after) in after {
                if taken.is_for_dpu
                    && pack.states.get(to).is_some_and(|to| to.of_dpu)
                    && !matches!(taken.arm.verb, Verb::HostGo(_))
                {
                    self.drift(memory, after.clone());
                }
                self.add(to, after, (visit, Step::Arm(taken)));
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
            if matches!(visit.from.1, Step::Start | Step::Assumed) { None } else { self.visits.get(visit.from.0) }
        };
        let mut way: Vec<_> = std::iter::successors(self.visits.get(visit), before).collect();
        way.reverse();
        way
    }
}

fn is_for(pack: &Pack, purpose: Purpose, state: usize) -> bool {
    pack.states.get(state).is_some_and(|state| pack.purposes.includes_with_defaults(purpose, state.path.as_str()))
}

/// True if a request that the host has followed may still await its deed after this arm.
fn keeps_request(pack: &Pack, arm: &Arm, to: usize) -> bool {
    let ends = [Purpose::Free, Purpose::InUse, Purpose::Decommissioning, Purpose::Deletion];
    !ends.into_iter().any(|purpose| is_for(pack, purpose, to))
        && arm.actions.iter().all(|action| Requested::ended_by(action).is_none())
}

/// True if the arm ends nothing but a power operation, and the host has followed another request. An operator can ask for
/// such an operation in any state.
fn leaves_open(arm: &Arm, followed: FactId) -> bool {
    let ended: Vec<_> = arm.actions.iter().filter_map(Requested::ended_by).collect();
    followed != Requests::maintenance_approved && ended == [Requested::PowerOperation]
}

/// The states and memories after an arm.
fn successors(pack: &Pack, state: usize, memory: &Memory, taken: &Taken<'_>) -> Vec<(usize, Memory)> {
    let Taken { arm, is_for_dpu, .. } = taken;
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
            if arm.cause.is_some() || arm.clears_failure {
                decided.failure.clone_from(&arm.cause);
            }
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
        .after_actions(taken, false)
        .iter()
        .flat_map(|after| targets.iter().map(|to| (*to, after.clone())))
        .collect();
    for action in &arm.actions {
        let OnFailure::Go(to) = &action.on_failure else { continue };
        let Some(to) = pack.by_path.get(to.as_str()).copied() else { continue };
        let fallen = Memory { notes: keep(&decided.notes, to), ..memory.clone() };
        all.extend(fallen.after_actions(taken, true).into_iter().map(|after| (to, after)));
    }
    let has_counted = pack.counters.iter().any(|counter| shows_work(counter) && arm.counts.contains(&counter.name));
    for (to, after) in &mut all {
        let is_of_host = pack.states.get(*to).is_some_and(|to| !to.of_dpu);
        let begins_anew = *to != state && is_of_host && after.system_may_run;
        after.is_untouched = !has_counted && (begins_anew || (*to == state && after.is_untouched));
        let is_aside = *to == state && after.followed_request.is_some_and(|request| leaves_open(arm, request));
        if after.followed_request.is_some() && !is_aside && !keeps_request(pack, arm, *to) {
            after.followed_request = None;
        }
    }
    all
}
