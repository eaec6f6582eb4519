//! For which hosts in one state each arm decides, and each effect happens. It follows `eval::decide` and `eval::view`.

use std::{collections::BTreeMap, sync::Arc};

use super::{
    effect::{Effect, names_tenant},
    encode::{Encoder, Hosts, Subject, bind},
    logic::{Atom, Bit, NO, YES},
    operators::Answer,
    term::{Bound, UNBOUND},
};
use crate::ir::{
    diagnostic::Place,
    expr::Query,
    guard::Guard,
    health::Source,
    invariant::Invariant,
    pack::{Arm, DeclaredState, Retained, Verb, targets},
    purpose::Purpose,
    snapshot::{Dpu, Host, Instance, Tenancy},
    view::{Prevented, TenantState},
};

/// An arm that decides.
#[derive(Clone, Copy)]
pub(super) struct Taken<'a> {
    pub(super) number: usize,
    pub(super) arm: &'a Arm,
    pub(super) when: Bit,
    /// It decides for the first DPU, which stands for any.
    pub(super) is_for_dpu: bool,
}

impl Taken<'_> {
    /// True if the arm's actions go to DPUs instead of the host.
    pub(super) fn acts_on_dpus(&self) -> bool {
        self.is_for_dpu || self.arm.select.is_some()
    }
}

pub(super) struct Behaviour<'a> {
    pub(super) state: &'a DeclaredState,
    pub(super) of_host: Encoder<'a>,
    /// In a state of DPUs, for the arms that a DPU evaluates.
    pub(super) of_dpu: Option<Encoder<'a>>,
    pub(super) taken: Vec<Taken<'a>>,
    /// The decision is an error: by the host's arms, and by a DPU's.
    errors: [Bit; 2],
    /// An instance can arrive.
    pub(super) takes_instance: Bit,
    /// For each arm by its number, the hosts that get no further.
    stops: BTreeMap<usize, Bit>,
    /// The same for free hosts that get an instance.
    stops_with_instance: BTreeMap<usize, Bit>,
}

impl<'a> Behaviour<'a> {
    pub(super) fn of(subject: Subject<'a>, state: &'a DeclaredState) -> Self {
        let (logic, mut own) = (subject.logic, Self::decisions(subject, state, Hosts::InState));
        let reads_instance =
            state.reads.facts.iter().any(|fact| [Instance::present, Instance::tenant].contains(&fact.id));
        if !state.of_dpu && reads_instance && !subject.pack.purposes.keeps_tenants_off(state.path.as_str()) {
            let free = Self::decisions(subject, state, Hosts::WithoutTenant);
            let allocated = Self::decisions(subject, state, Hosts::WithInstance);
            // Nobody has released an instance that does not exist yet.
            let has_none = logic.and(!logic.holds(Instance::present), !logic.holds(Instance::deletion_requested));
            own.takes_instance = logic.all([has_none, !free.moves(), !free.errors[0], allocated.moves()]);
            own.stops_with_instance = allocated.stops;
        }
        own
    }

    /// Returns the hosts that leave the state, or enter it again.
    fn moves(&self) -> Bit {
        let moving = self.taken.iter().filter(|taken| !matches!(taken.arm.verb, Verb::Wait(_)));
        self.of_host.logic.any(moving.map(|taken| taken.when))
    }

    /// Returns the hosts that stay, although their instance's release or restart is requested.
    fn held_up(&self) -> Bit {
        let logic = self.of_host.logic;
        if self.state.of_dpu {
            return NO;
        }
        let mut is_requested = logic.holds(Instance::deletion_requested);
        if self.of_host.subject.pack.is_for(Purpose::InUse, &self.state.path) {
            is_requested = logic.or(is_requested, logic.holds(Instance::reboot_requested));
        }
        logic.all([logic.holds(Instance::present), is_requested, !self.moves()])
    }

    /// Returns the hosts for which an arm has the last word on an effect.
    pub(super) fn ends_at(&self, arm: usize, effect: &Effect) -> Bit {
        let stops = self.stops.get(&arm).copied().unwrap_or(NO);
        match self.stops_with_instance.get(&arm) {
            Some(with_instance) if *effect == Effect::Allocatable => self.of_host.logic.or(stops, *with_instance),
            _ => stops,
        }
    }

    /// Returns for which hosts an invariant's conditions hold.
    pub(super) fn conditions(&self, invariant: &Invariant, is_allocation: bool, is_for_dpu: bool) -> Answer {
        if is_allocation && names_tenant(invariant) {
            let allocated = Encoder::new(self.of_host.subject, self.state, Hosts::WithInstance);
            return allocated.conditions(&invariant.conditions, UNBOUND);
        }
        let (encoder, bound) = self.encoder(is_for_dpu);
        encoder.conditions(&invariant.conditions, bound)
    }

    fn decisions(subject: Subject<'a>, state: &'a DeclaredState, hosts: Hosts) -> Self {
        let (logic, of_host) = (subject.logic, Encoder::new(subject, state, hosts));
        let of_dpu = (state.of_dpu && !state.barrier).then(|| Encoder::new(subject, state, Hosts::WithDpuInState));
        let mut all = Self {
            state,
            of_host,
            of_dpu,
            taken: Vec::new(),
            errors: [NO; 2],
            takes_instance: NO,
            stops: BTreeMap::new(),
            stops_with_instance: BTreeMap::new(),
        };
        let own = all.run(&state.any_arms, YES, false);
        if !state.of_dpu {
            all.run(&state.arms, own, false);
            return all;
        }
        let moves_host =
            |arm: &Arm| matches!(arm.verb, Verb::HostGo(_)) && arm.conditions.iter().all(|(guard, _)| !guard.of_dpu);
        let without_dpus: Vec<_> =
            state.arms.iter().copied().filter(|arm| subject.pack.arms.get(*arm).is_some_and(moves_host)).collect();
        let has_dpus = logic.has_dpu(0);
        all.run(&without_dpus, logic.and(own, !has_dpus), false);
        if state.barrier {
            all.run(&state.arms, logic.and(own, has_dpus), false);
        } else {
            let is_here = logic.is(&logic.fact(Dpu::state, Some(0)), &state.path.as_str().into());
            all.run(&state.arms, logic.all([has_dpus, is_here, logic.or(own, !logic.atom(Atom::Leads))]), true);
        }
        all
    }

    /// The encoder and the DPUs of an arm's guards.
    pub(super) fn encoder(&self, is_for_dpu: bool) -> (&Encoder<'a>, Bound) {
        if is_for_dpu && let Some(encoder) = &self.of_dpu {
            return (encoder, bind(UNBOUND, 0, 0));
        }
        (&self.of_host, UNBOUND)
    }

    /// Tries arms on the hosts that come so far. Returns those to which none applies.
    fn run(&mut self, arms: &[usize], mut here: Bit, is_for_dpu: bool) -> Bit {
        let (logic, pack) = (self.of_host.logic, self.of_host.subject.pack);
        for (number, arm) in arms.iter().filter_map(|number| Some((*number, pack.arms.get(*number)?))) {
            let (encoder, bound) = self.encoder(is_for_dpu);
            let selects = arm
                .select
                .iter()
                .map(|(guard, _)| encoder.any_dpu(bound, 0, false, |bound| encoder.guard(guard, bound)));
            let applies = logic.both(std::iter::once(encoder.conditions(&arm.conditions, bound)).chain(selects));
            let (when, mut goes_on) = (logic.and(here, applies.yes), applies.no);
            let error = match arm.verb {
                Verb::Pass { gate, or_fail } => {
                    let open = pack.gates.get(gate).map_or(Answer::of(NO), |gate| encoder.guard(&gate.guard, bound));
                    goes_on = logic.or(goes_on, logic.and(applies.yes, open.yes));
                    logic.and(when, logic.or(open.error, if or_fail { open.no } else { NO }))
                }
                Verb::Fail(_) => when,
                _ => {
                    self.taken.extend((when != NO).then_some(Taken { number, arm, when, is_for_dpu }));
                    NO
                }
            };
            let errors = &mut self.errors[usize::from(is_for_dpu)];
            *errors = logic.any([*errors, error, logic.and(here, applies.error)]);
            let stops = self.stops.entry(number).or_insert(NO);
            *stops = logic.or(*stops, logic.and(here, !goes_on));
            here = logic.and(here, goes_on);
        }
        here
    }

    /// The effects that invariants speak of. The flag says that a DPU's arm causes it.
    pub(super) fn deeds(&self) -> Vec<(Effect, Bit, &'a Place, bool)> {
        let (logic, pack, mut all) = (self.of_host.logic, self.of_host.subject.pack, Vec::new());
        for Taken { arm, when, is_for_dpu, .. } in &self.taken {
            let states = targets(arm, pack).into_iter().filter_map(|target| pack.states.get(target));
            let entered = states.map(|state| Effect::Enters(state.path.as_str().into()));
            let done = arm.actions.iter().map(|action| Effect::Does(Arc::clone(&action.name)));
            let deleted = matches!(arm.verb, Verb::Delete).then_some(Effect::Deletes);
            all.extend(done.chain(entered).chain(deleted).map(|effect| (effect, *when, &arm.place, *is_for_dpu)));
        }
        for (of_dpu, mut open) in [(false, YES), (true, logic.has_dpu(0))] {
            for line in pack.views.scout.iter().filter(|line| line.guard.of_dpu == of_dpu) {
                let holds = self.of_host.guard(&line.guard, if of_dpu { [0; _] } else { UNBOUND }).yes;
                all.push((Effect::Does(line.task.action().into()), logic.and(open, holds), &line.guard.place, false));
                open = logic.and(open, !holds);
            }
        }
        let mut open = YES;
        for line in &pack.views.boots {
            let answer = self.view(&line.guard);
            all.push((Effect::boots(line.target), logic.and(open, answer.yes), &line.guard.place, false));
            open = logic.and(open, answer.no);
        }
        if self.takes_instance != NO {
            let free = Encoder::new(self.of_host.subject, self.state, Hosts::WithoutTenant);
            let is_offered =
                logic.all([self.takes_instance, !logic.holds(Host::cleaning_due), free.allows(Prevented::Allocation)]);
            all.push((Effect::Allocatable, is_offered, &self.state.place, false));
        }
        all.retain(|(_, when, ..)| *when != NO);
        all
    }

    fn view(&self, guard: &Guard) -> Answer {
        self.of_host.guard(guard, UNBOUND)
    }

    /// All that can be seen of the state. `alerts` are the questions to the report that hosts are judged by.
    pub(super) fn effects(&self, alerts: &[Effect]) -> BTreeMap<Effect, Bit> {
        let (logic, views, mut all) = (self.of_host.logic, &self.of_host.subject.pack.views, BTreeMap::new());
        let mut add = |effect, when| {
            let known = all.entry(effect).or_insert(NO);
            *known = logic.or(*known, when);
        };
        self.deeds().into_iter().for_each(|(effect, when, ..)| add(effect, when));
        add(Effect::HoldsUp, self.held_up());
        self.taken
            .iter()
            .flat_map(|taken| self.decided(taken))
            .for_each(|(words, when)| add(Effect::Decides(words), when));
        ["host", "DPU"]
            .iter()
            .zip(self.errors)
            .for_each(|(whose, when)| add(Effect::Decides(format!("error of {whose}")), when));
        let mut open = YES;
        for line in &views.tenant {
            add(Effect::TenantSees(line.state.name()), logic.and(open, self.view(&line.guard).yes));
            open = logic.and(open, !self.view(&line.guard).yes);
        }
        if self.of_host.subject.pack.can_have_tenant(&self.state.path) {
            let is_in_use = logic.holds(Tenancy::in_use);
            add(Effect::TenantSees(TenantState::Configuring.name()), logic.and(open, is_in_use));
            add(Effect::TenantSees(TenantState::Provisioning.name()), logic.and(open, !is_in_use));
        } else {
            add(Effect::TenantSees(TenantState::Invalid.name()), open);
        }
        views.consoles.iter().for_each(|(used, guard)| add(Effect::Console(used.name()), self.view(guard).yes));
        views.infiniband_members.iter().for_each(|guard| add(Effect::Infiniband(true), self.view(guard).yes));
        if !views.infiniband_members.is_empty() {
            add(Effect::Infiniband(false), logic.all(views.infiniband_members.iter().map(|guard| self.view(guard).no)));
        }
        for effect in alerts {
            match effect {
                Effect::Alert(probe, class) => {
                    add(effect.clone(), self.of_host.alert(probe.clone(), class.clone()).yes)
                }
                _ => Prevented::ALL
                    .into_iter()
                    .filter(|what| *effect == Effect::Allows(what.name()))
                    .for_each(|what| add(effect.clone(), self.of_host.allows(what))),
            }
        }
        all
    }

    /// An arm's decision in words, and for which DPUs it is. An arm that only waits decides nothing.
    fn decided(&self, Taken { arm, when, is_for_dpu, .. }: &Taken<'a>) -> Vec<(String, Bit)> {
        let (logic, pack) = (self.of_host.logic, self.of_host.subject.pack);
        if matches!(arm.verb, Verb::Wait(_)) && arm.actions.is_empty() && !arm.changes_counters() {
            return Vec::new();
        }
        let states = targets(arm, pack).into_iter().filter_map(|target| pack.states.get(target));
        let kept = |all: &'a [Retained], state: &DeclaredState| {
            let mut names: Vec<_> = all.iter().filter(|one| one.is_kept_in(&state.path)).map(|one| &one.name).collect();
            // A step's counter bears only on the step's own arms, which are compared where they stand.
            names.retain(|name| !name.starts_with(crate::ir::site::STEP_RECORDS));
            names.sort();
            names
        };
        let states: Vec<_> =
            states.map(|state| (&state.path, kept(&pack.counters, state), kept(&pack.notes, state))).collect();
        let Arm { actions, computed, counts, resets, notes, cause, clears_failure, select, split, .. } = arm;
        let selection = (select.as_ref().map(|(_, selection)| selection), split.is_some());
        let words = format!(
            "{is_for_dpu} {} {:?}",
            arm.describe(pack),
            (states, actions, computed, counts, resets, notes, cause, clears_failure, selection)
        );
        let (encoder, bound) = self.encoder(*is_for_dpu);
        let guards =
            select.iter().map(|(guard, _)| ("for", guard)).chain(split.iter().map(|(guard, _)| ("moves", guard)));
        let mut all = vec![(words.clone(), *when)];
        // The second DPU stands for any other than the one that is decided.
        for ((kind, guard), dpu) in guards.flat_map(|guard| [(guard, 0), (guard, 1)]) {
            let Answer { yes, no, error } = encoder.guard(guard, bind(bound, 0, dpu));
            let answers = [yes, no, error].into_iter().zip(["yes", "no", "error"]);
            all.extend(answers.map(|(holds, answer)| {
                (format!("{words} {kind} {dpu} {answer}"), logic.all([*when, logic.has_dpu(dpu), holds]))
            }));
        }
        all
    }
}

impl Encoder<'_> {
    fn alert(&self, probe: Option<Arc<str>>, class: Option<Arc<str>>) -> Answer {
        let report = self.subject.pack.views.judged_by;
        report.map_or(Answer::of(NO), |report| self.search(report, None, &Query::Has { probe, class }, UNBOUND))
    }

    fn allows(&self, what: Prevented) -> Bit {
        let classes = self.subject.pack.views.prevents.iter().filter(|(prevented, _)| *prevented == what);
        self.logic.all(classes.map(|(_, class)| self.alert(None, Some(Arc::clone(class))).no))
    }
}

/// The questions that tell one judging report from another: for each alert that rules raise, each classification, and
/// all that can be prevented.
pub(super) fn alert_effects(subject: &Subject<'_>) -> impl Iterator<Item = Effect> {
    let parts = subject.pack.reports.reports.iter().flat_map(|report| &report.parts);
    let raised = parts.flat_map(|part| {
        part.or_alert.iter().chain(if let Source::Alert(alert) = &part.source { Some(alert) } else { None })
    });
    let probes = raised.map(|alert| Effect::Alert(Some(alert.id.as_str().into()), None));
    let classes = subject.pack.classifications.iter().map(|class| Effect::Alert(None, Some(Arc::clone(class))));
    probes.chain(classes).chain(Prevented::ALL.map(|what| Effect::Allows(what.name())))
}
