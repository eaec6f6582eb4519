//! Decides invariants: no visit of a state may have a host for which a forbidden effect happens.

use std::collections::BTreeMap;

use serde::Serialize;

use super::{
    behaviour::Behaviour,
    effect::{Effect, ImpactOf, impact, names_tenant},
    encode::Subject,
    health::sources,
    logic::{Bit, Logic, NO},
    memory::{Reach, Step},
    sketch::Sketch,
    vacuity::why_empty,
    violation::{Violation, WayStep},
    witness::{Found, find, obstacle},
};
use crate::{
    eval::{RuleSet, view::with_instance},
    ir::{
        diagnostic::Place,
        expr::Expr,
        invariant::{Event, Invariant},
        limits,
        operators::Op,
        signature::Impact,
        snapshot::Snapshot,
        state_path::is_within,
        trace::ArmResult,
    },
};

/// Hosts that may be sought in vain for one invariant.
const MAX_UNSURE: usize = 12;

pub(super) const TOO_LONG: &str = "the proof takes more than its limit of steps";

/// The pack of 0.4.0 restates the budget under this title. An exemption from the budget covers that line, and no other.
const RESTATED_BUDGET: &str = "A tenant's running system is interrupted unasked";

/// An invariant, and whether it holds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Proof {
    /// What must never happen, in the pack's words.
    pub never: String,
    /// Where it is declared.
    pub at: Place,
    /// Whether it holds.
    #[serde(flatten)]
    pub verdict: Verdict,
}

/// Whether an invariant holds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "verdict", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Verdict {
    /// It holds for every host.
    Proved,
    /// It does not hold for this one.
    Violated(Violation),
    /// It was neither proved nor refuted.
    Undecided {
        /// Where the doubt is.
        why: String,
    },
}

impl RuleSet {
    /// Decides the pack's invariants, in their order.
    #[must_use]
    pub fn prove(&self, impacts: ImpactOf) -> Vec<Proof> {
        self.decide_all(&Vec::from_iter(&self.invariants), impacts)
    }

    pub(crate) fn decide_all(&self, invariants: &[&Invariant], impacts: ImpactOf) -> Vec<Proof> {
        if invariants.is_empty() {
            return Vec::new();
        }
        self.decide_then(invariants, impacts, &[], |_| {})
    }

    /// Decides the invariants, and lets `more` ask further questions about the same visits.
    pub(super) fn decide_then(
        &self,
        invariants: &[&Invariant],
        impacts: ImpactOf,
        exempt_rules: &[String],
        more: impl FnOnce(&mut Prover<'_>) + Send,
    ) -> Vec<Proof> {
        let mut verdicts = Vec::new();
        Logic::ask(limits::PROOF_STEPS, |logic| {
            let sources = sources(&[self]);
            let subject = Subject { logic, pack: self, sources: &sources, reports_tag: 0 };
            let mut prover = Prover { exempt_rules, ..Prover::new(self, subject, impacts) };
            verdicts
                .extend(invariants.iter().map(|invariant| prover.decide(invariant)).take_while(|_| !logic.is_spent()));
            more(&mut prover);
        });
        let too_long = std::iter::repeat(Verdict::Undecided { why: TOO_LONG.to_owned() });
        let proof =
            |(one, verdict): (&&Invariant, _)| Proof { never: one.name.to_string(), at: one.place.clone(), verdict };
        invariants.iter().zip(verdicts.into_iter().chain(too_long)).map(proof).collect()
    }
}

/// An effect, for which hosts it happens, its line, and whether that is a DPU's.
pub(super) type Deed<'a> = (Effect, Bit, &'a Place, bool);
/// A forbidden effect, for which hosts it happens and is forbidden, and its line.
pub(super) type Suspect<'a> = (Effect, [Bit; 2], &'a Place);

pub(super) struct Prover<'a> {
    pub(super) rules: &'a RuleSet,
    pub(super) logic: &'a Logic,
    pub(super) impacts: ImpactOf,
    pub(super) reach: Reach<'a>,
    /// Of each state.
    pub(super) deeds: Vec<Vec<Deed<'a>>>,
    /// The site's setting of that name.
    pub(super) exempt_rules: &'a [String],
    /// Whether a host was found that takes an arm, by the visit and the arm's number.
    confirmed_arms: BTreeMap<(usize, usize), bool>,
}

impl<'a> Prover<'a> {
    pub(super) fn new(rules: &'a RuleSet, subject: Subject<'a>, impacts: ImpactOf) -> Self {
        let reach = Reach::of(subject);
        let deeds = reach.states.iter().map(|(behaviour, _)| behaviour.deeds()).collect();
        Self { rules, logic: subject.logic, impacts, reach, deeds, exempt_rules: &[], confirmed_arms: BTreeMap::new() }
    }

    /// True if the invariant restates the budget, and the effect is an interruption by an arm that is exempt from that.
    fn is_exempt(&self, invariant: &Invariant, behaviour: &Behaviour<'a>, effect: &Effect, place: &Place) -> bool {
        let Effect::Does(action) = effect else { return false };
        let mut arms = behaviour.taken.iter().filter(|taken| taken.arm.place == *place);
        *invariant.name == *RESTATED_BUDGET
            && impact(self.rules, self.impacts, action) == Impact::Interrupts
            && arms.any(|taken| self.rules.is_exempt(taken.number, self.exempt_rules))
    }

    fn is_forbidden(&self, invariant: &Invariant, state: &str, effect: &Effect) -> bool {
        invariant.events.iter().any(|event| match (event, effect) {
            (Event::Does(name), Effect::Does(action)) => name == action,
            (Event::DoesAtLeast(least), Effect::Does(action)) => impact(self.rules, self.impacts, action) >= *least,
            (Event::Enters(group), Effect::Enters(to)) => is_within(to, group) && !is_within(state, group),
            (Event::Boots(target), effect) => Effect::boots(*target) == *effect,
            (Event::DoesAtLeast(_), Effect::Deletes) | (Event::Allocates, Effect::Allocatable) => true,
            _ => false,
        })
    }

    /// For each state, its forbidden effects with the hosts that the invariant speaks of. A condition that needs an unknown
    /// fact may hold.
    pub(super) fn suspects(&self, invariant: &Invariant) -> Vec<Vec<Suspect<'a>>> {
        let of_state = |((behaviour, _), deeds): (&(Behaviour<'a>, _), &Vec<Deed<'a>>)| {
            let forbidden =
                deeds.iter().filter(|(effect, ..)| self.is_forbidden(invariant, behaviour.state.path.as_str(), effect));
            let suspect = |(effect, when, place, is_for_dpu): &Deed<'a>| {
                let applies = behaviour.conditions(invariant, *effect == Effect::Allocatable, *is_for_dpu);
                (effect.clone(), [*when, self.logic.and(!applies.no, !applies.error)], *place)
            };
            forbidden
                .filter(|(effect, _, place, _)| !self.is_exempt(invariant, behaviour, effect, place))
                .map(suspect)
                .collect()
        };
        self.reach.states.iter().zip(&self.deeds).map(of_state).collect()
    }

    pub(super) fn decide(&mut self, invariant: &Invariant) -> Verdict {
        self.decide_among(invariant, &self.suspects(invariant))
    }

    /// Decides an invariant as if each state had no other forbidden effects than its `suspects`.
    pub(super) fn decide_among(&mut self, invariant: &Invariant, suspects: &[Vec<Suspect<'a>>]) -> Verdict {
        let rules = self.rules;
        let mut doubts = Vec::new();
        let applies = |host: &Snapshot| {
            let conditions = invariant.conditions.iter().map(|(guard, polarity)| guard.condition(*polarity));
            let all = Expr::apply(Op::And, conditions);
            all.holds(&rules.env(host)).unwrap_or_else(|error| error.is_unknown())
        };
        for visit in 0..self.reach.visits.len() {
            let state = self.reach.visits.get(visit).map_or(0, |visit| visit.state);
            for (effect, bits, place) in suspects.get(state).into_iter().flatten() {
                let is_violated = |host: &Snapshot| {
                    let is_for_tenant = *effect == Effect::Allocatable && names_tenant(invariant);
                    let is_meant = if is_for_tenant { applies(&with_instance(host)) } else { applies(host) };
                    is_meant && effect.happens(rules, host)
                };
                let path = rules.states.get(state).map_or("", |state| state.path.as_str());
                let what = || format!("{} in {path}", effect.describe());
                match self.find(visit, bits, &is_violated) {
                    Found::None => continue,
                    Found::Host(sketch) if self.is_reached(visit) => {
                        return Verdict::Violated(self.violation(
                            &invariant.name,
                            visit,
                            effect,
                            place,
                            &shortened(sketch, &is_violated),
                        ));
                    }
                    Found::Host(_) | Found::Unsure => doubts.push(self.doubt(visit, bits, place, &what())),
                }
                if doubts.len() >= MAX_UNSURE {
                    return Verdict::Undecided { why: doubts.swap_remove(0) };
                }
            }
        }
        if doubts.is_empty() {
            doubts.extend(why_empty(self.logic, &mut self.reach, invariant));
        }
        doubts.into_iter().next().map_or(Verdict::Proved, |why| Verdict::Undecided { why })
    }

    /// Says why it is neither excluded nor confirmed that the line at `place` does `what` to the hosts of `bits`.
    pub(super) fn doubt(&mut self, visit: usize, bits: &[Bit], place: &Place, what: &str) -> String {
        let cause = match self.unconfirmed_step(visit) {
            None => self.obstacle(visit, bits),
            Some((from, Step::Arm(taken))) => {
                format!("on the way, at {}, {}", taken.arm.place, self.obstacle(from, &[taken.when]))
            }
            Some((_, Step::Allocation(free))) => {
                format!("where a tenant gets the host, {}", self.obstacle(free, &[self.takes_instance(free)]))
            }
            Some(_) => {
                let start = self.steps_to(visit).into_iter().next().map(|step| step.what).unwrap_or_default();
                format!("the way begins in {start}, a state that no rule leads to")
            }
        };
        format!("{place} may {what}, but no such host was found: {cause}")
    }

    fn obstacle(&mut self, visit: usize, bits: &[Bit]) -> String {
        let Some(visit) = self.reach.visits.get(visit) else { return String::new() };
        let Some((behaviour, solver)) = self.reach.states.get_mut(visit.state) else { return String::new() };
        let all = [&visit.bits[..], bits].concat();
        obstacle(self.logic, solver, behaviour.state.path.as_str(), &all)
    }

    fn takes_instance(&self, visit: usize) -> Bit {
        let state = self.reach.visits.get(visit).and_then(|visit| self.reach.states.get(visit.state));
        state.map_or(NO, |(behaviour, _)| behaviour.takes_instance)
    }

    pub(super) fn find(&mut self, visit: usize, bits: &[Bit], is_confirmed: &impl Fn(&Snapshot) -> bool) -> Found {
        if bits.contains(&NO) {
            return Found::None;
        }
        let Some(visit) = self.reach.visits.get(visit) else { return Found::None };
        let Some((behaviour, solver)) = self.reach.states.get_mut(visit.state) else { return Found::None };
        let all = [&visit.bits[..], bits].concat();
        find(self.logic, solver, behaviour.state.path.as_str(), &all, is_confirmed)
    }

    /// Whether the real evaluator confirms each step of the way to a visit.
    pub(super) fn is_reached(&mut self, visit: usize) -> bool {
        self.unconfirmed_step(visit).is_none()
    }

    /// Returns the first step on the way to a visit for which no host is found, with the visit that it leaves.
    fn unconfirmed_step(&mut self, visit: usize) -> Option<(usize, Step<'a>)> {
        let steps: Vec<_> = self.reach.way_to(visit).iter().map(|visit| visit.from).collect();
        steps.into_iter().find(|(from, step)| !self.is_confirmed(*from, *step))
    }

    fn is_confirmed(&mut self, from: usize, step: Step<'a>) -> bool {
        let Step::Arm(taken) = step else { return self.has_host_for(from, step) };
        if let Some(is_confirmed) = self.confirmed_arms.get(&(from, taken.number)) {
            return *is_confirmed;
        }
        let is_confirmed = self.has_host_for(from, step);
        self.confirmed_arms.insert((from, taken.number), is_confirmed);
        is_confirmed
    }

    fn has_host_for(&mut self, from: usize, step: Step<'a>) -> bool {
        let rules = self.rules;
        let found = match step {
            Step::Arm(taken) => self.find(from, &[taken.when], &|host| {
                let steps = rules.decide(host).trace.steps;
                steps.iter().any(|step| {
                    step.arm as usize == taken.number && matches!(step.result, ArmResult::Taken | ArmResult::Blocked)
                })
            }),
            Step::Allocation(free) => self.find(free, &[self.takes_instance(free)], &|host| rules.takes_instance(host)),
            Step::Start | Step::Release | Step::OtherDpu | Step::World(_) => return true,
            Step::Assumed => return false,
        };
        matches!(found, Found::Host(_))
    }

    /// Returns the steps that lead to a visit.
    fn steps_to(&self, visit: usize) -> Vec<WayStep> {
        let mut steps = Vec::new();
        for visit in self.reach.way_to(visit) {
            let (before, step) = visit.from;
            let what = match step {
                Step::Start | Step::Assumed | Step::Arm(_) => {
                    self.rules.states.get(visit.state).map_or("", |state| state.path.as_str())
                }
                Step::Allocation(_) => "(a tenant gets it)",
                Step::Release => "(its release is requested)",
                Step::OtherDpu | Step::World("") => continue,
                Step::World(words) => words,
            };
            let by = if let Step::Arm(taken) = step { Some(taken.arm.place.clone()) } else { None };
            let from = self.reach.visits.get(before).map_or(visit.state, |before| before.state);
            steps.push(WayStep { what: what.to_owned(), by, from });
        }
        steps
    }

    pub(super) fn violation(
        &self,
        title: &str,
        visit: usize,
        effect: &Effect,
        by: &Place,
        sketch: &Sketch,
    ) -> Violation {
        let mut steps = self.steps_to(visit);
        let mut way: Vec<_> = steps.iter().map(|step| step.what.clone()).collect();
        way.dedup();
        let state = self.reach.visits.get(visit).map_or(0, |visit| visit.state);
        let what = format!("{} in {}", effect.describe(), self.rules.path_of(state));
        steps.push(WayStep { what: what.clone(), by: Some(by.clone()), from: state });
        let deeds = self.deeds.get(state).into_iter().flatten().filter(|(_, _, place, _)| *place == by);
        // A line can have several effects, and the forbidden one is preferred.
        let deed = deeds.min_by_key(|(other, ..)| other != effect);
        let effect = deed.map(|(effect, ..)| effect.clone());
        let test = sketch.test(title, self.rules);
        let is_in_use = self.reach.visits.get(visit).is_some_and(|visit| visit.memory.is_in_use);
        Violation { what, by: by.clone(), way, test, steps, is_in_use, effect, ends_as_before: false }
    }
}

/// Returns the example without the facts that it does not need. It keeps what is remembered, so that it is a host that
/// can come there.
pub(super) fn shortened(sketch: Sketch, is_violated: &impl Fn(&Snapshot) -> bool) -> Sketch {
    let remembered = |host: &Snapshot| {
        (
            host.instance.present,
            host.instance.deletion_requested,
            host.host.use_admin_network,
            host.tenancy.clone(),
            host.state.notes.clone(),
            host.failure.cause.clone(),
        )
    };
    let before = sketch.host().as_ref().map(remembered);
    sketch.shortened(&|host| Some(remembered(host)) == before && is_violated(host))
}
