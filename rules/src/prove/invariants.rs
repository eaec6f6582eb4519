//! Decides invariants: no visit of a state may have a host for which a forbidden effect happens.

use serde::Serialize;

use super::{
    behaviour::Behaviour,
    effect::{Effect, ImpactOf, impact, takes_instance},
    encode::Subject,
    health::sources,
    logic::{Bit, Logic, NO},
    memory::{Reach, Step},
    sketch::Sketch,
    witness::{Found, find},
};
use crate::{
    eval::RuleSet,
    ir::{
        diagnostic::Place,
        expr::Expr,
        invariant::{Event, Invariant},
        limits,
        operators::Op,
        snapshot::Snapshot,
        state_path::is_within,
        trace::ArmResult,
    },
};

/// Hosts that may be sought in vain for one invariant.
const MAX_UNSURE: usize = 12;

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

/// A host to which it happens.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Violation {
    /// What the rules can do, e.g. `do redfish.force_restart in Assigned/Ready`.
    pub what: String,
    /// The line that does it.
    pub by: Place,
    /// The states, and the tenant's steps, that lead there.
    pub way: Vec<String>,
    /// A file of tests with the host, which expects what the rules do now.
    pub test: String,
}

impl RuleSet {
    /// Whether the pack has a `never` line.
    #[must_use]
    pub fn declares_invariants(&self) -> bool {
        !self.invariants.is_empty()
    }

    /// Decides the pack's invariants, in their order.
    #[must_use]
    pub fn prove(&self, impacts: ImpactOf) -> Vec<Proof> {
        self.decide_all(&Vec::from_iter(&self.invariants), impacts)
    }

    /// Decides for this pack the invariants in a file of another, as far as they read no health report.
    #[must_use]
    pub fn prove_those_of(&self, other: &Self, file: &str, impacts: ImpactOf) -> Vec<Proof> {
        let fits = |one: &&Invariant| {
            *one.place.file == *file && one.conditions.iter().all(|(guard, _)| guard.reads.reports.is_empty())
        };
        self.decide_all(&Vec::from_iter(other.invariants.iter().filter(fits)), impacts)
    }

    fn decide_all(&self, invariants: &[&Invariant], impacts: ImpactOf) -> Vec<Proof> {
        if invariants.is_empty() {
            return Vec::new();
        }
        let mut verdicts = Vec::new();
        Logic::ask(limits::PROOF_STEPS, |logic| {
            let sources = sources(&[self]);
            let reach = Reach::of(Subject { logic, pack: self, sources: &sources, reports_tag: 0 });
            let deeds = reach.states.iter().map(|(behaviour, _)| behaviour.deeds()).collect();
            let mut prover = Prover { rules: self, logic, impacts, reach, deeds };
            verdicts
                .extend(invariants.iter().map(|invariant| prover.decide(invariant)).take_while(|_| !logic.is_spent()));
        });
        let too_long =
            std::iter::repeat(Verdict::Undecided { why: "the proof takes more than its limit of steps".to_owned() });
        let proof =
            |(one, verdict): (&&Invariant, _)| Proof { never: one.name.to_string(), at: one.place.clone(), verdict };
        invariants.iter().zip(verdicts.into_iter().chain(too_long)).map(proof).collect()
    }
}

/// An effect, for which hosts it happens, its line, and whether that is a DPU's.
type Deed<'a> = (Effect, Bit, &'a Place, bool);
/// A forbidden effect, for which hosts it happens and is forbidden, and its line.
type Suspect<'a> = (Effect, [Bit; 2], &'a Place);

struct Prover<'a> {
    rules: &'a RuleSet,
    logic: &'a Logic,
    impacts: ImpactOf,
    reach: Reach<'a>,
    /// Of each state.
    deeds: Vec<Vec<Deed<'a>>>,
}

impl<'a> Prover<'a> {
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
    fn suspects(&self, invariant: &Invariant) -> Vec<Vec<Suspect<'a>>> {
        let of_state = |((behaviour, _), deeds): (&(Behaviour<'a>, _), &Vec<Deed<'a>>)| {
            let forbidden =
                deeds.iter().filter(|(effect, ..)| self.is_forbidden(invariant, behaviour.state.path.as_str(), effect));
            let suspect = |(effect, when, place, is_for_dpu): &Deed<'a>| {
                let (encoder, bound) = behaviour.encoder(*is_for_dpu);
                let applies = encoder.conditions(&invariant.conditions, bound);
                (effect.clone(), [*when, self.logic.and(!applies.no, !applies.error)], *place)
            };
            forbidden.map(suspect).collect()
        };
        self.reach.states.iter().zip(&self.deeds).map(of_state).collect()
    }

    fn decide(&mut self, invariant: &Invariant) -> Verdict {
        let (rules, suspects, mut doubts) = (self.rules, self.suspects(invariant), Vec::new());
        let applies = |host: &Snapshot| {
            let conditions = invariant.conditions.iter().map(|(guard, polarity)| guard.condition(*polarity));
            let all = Expr::apply(Op::And, conditions);
            all.holds(&rules.env(host)).unwrap_or_else(|error| error.is_unknown())
        };
        for visit in 0..self.reach.visits.len() {
            let state = self.reach.visits.get(visit).map_or(0, |visit| visit.state);
            for (effect, bits, place) in suspects.get(state).into_iter().flatten() {
                let is_violated = |host: &Snapshot| applies(host) && effect.happens(rules, host);
                let path = rules.states.get(state).map_or("", |state| state.path.as_str());
                let what = || format!("{} in {path}", effect.describe());
                match self.find(visit, bits, &is_violated) {
                    Found::None => continue,
                    Found::Host(sketch) if self.is_reached(visit) => {
                        return Verdict::Violated(self.violation(
                            invariant,
                            visit,
                            what(),
                            place,
                            sketch,
                            &is_violated,
                        ));
                    }
                    Found::Host(_) | Found::Unsure => {
                        doubts.push(format!("{place} may {}, but no such host was found", what()))
                    }
                }
                if doubts.len() >= MAX_UNSURE {
                    return Verdict::Undecided { why: doubts.swap_remove(0) };
                }
            }
        }
        if doubts.is_empty() && !self.can_apply(invariant) {
            doubts.push("its conditions hold for no host, so it forbids nothing".to_owned());
        }
        doubts.into_iter().next().map_or(Verdict::Proved, |why| Verdict::Undecided { why })
    }

    fn can_apply(&mut self, invariant: &Invariant) -> bool {
        self.reach.states.iter_mut().any(|(behaviour, solver)| {
            [false, true].into_iter().any(|is_for_dpu| {
                let (encoder, bound) = behaviour.encoder(is_for_dpu);
                solver.may_hold_with_any_dpus(&[encoder.conditions(&invariant.conditions, bound).yes])
            })
        })
    }

    fn find(&mut self, visit: usize, bits: &[Bit], is_confirmed: &impl Fn(&Snapshot) -> bool) -> Found {
        let Some(visit) = self.reach.visits.get(visit).filter(|_| !bits.contains(&NO)) else { return Found::None };
        let Some((behaviour, solver)) = self.reach.states.get_mut(visit.state) else { return Found::None };
        let all = [&visit.memory.bits(self.logic, self.rules)[..], bits].concat();
        find(self.logic, solver, behaviour.state.path.as_str(), &all, is_confirmed)
    }

    /// Whether the real evaluator confirms each step of the way to a visit.
    fn is_reached(&mut self, visit: usize) -> bool {
        let (rules, steps) = (self.rules, self.reach.way_to(visit).iter().map(|visit| visit.from).collect::<Vec<_>>());
        steps.into_iter().all(|(from, step)| {
            let found = match step {
                Step::Arm(taken) => self.find(from, &[taken.when], &|host| {
                    let steps = rules.decide(host).trace.steps;
                    steps.iter().any(|step| {
                        step.arm as usize == taken.number
                            && matches!(step.result, ArmResult::Taken | ArmResult::Blocked)
                    })
                }),
                Step::Allocation(free) => {
                    let state = self.reach.visits.get(free).and_then(|visit| self.reach.states.get(visit.state));
                    let takes = Vec::from_iter(state.map(|(behaviour, _)| behaviour.takes_instance));
                    self.find(free, &takes, &|host| takes_instance(rules, host))
                }
                Step::Start | Step::Release | Step::OtherDpu => return true,
                Step::Assumed => return false,
            };
            matches!(found, Found::Host(_))
        })
    }

    fn violation(
        &self,
        invariant: &Invariant,
        visit: usize,
        what: String,
        by: &Place,
        sketch: Sketch,
        is_violated: &impl Fn(&Snapshot) -> bool,
    ) -> Violation {
        let visits = self.reach.way_to(visit);
        let words = visits.iter().filter_map(|visit| match visit.from.1 {
            Step::Start | Step::Assumed | Step::Arm(_) => {
                self.rules.states.get(visit.state).map(|state| state.path.to_string())
            }
            Step::Allocation(_) => Some("(a tenant gets it)".to_owned()),
            Step::Release => Some("(its release is requested)".to_owned()),
            Step::OtherDpu => None,
        });
        let mut way: Vec<_> = words.collect();
        way.dedup();
        // The example keeps what is remembered, so that it is a host that can come there.
        let remembered = |host: &Snapshot| {
            (
                host.instance.present,
                host.instance.deletion_requested,
                host.host.use_admin_network,
                host.state.notes.clone(),
                host.failure.cause.clone(),
            )
        };
        let before = sketch.host().as_ref().map(remembered);
        let test = sketch
            .shortened(&|host| Some(remembered(host)) == before && is_violated(host))
            .test(&invariant.name, self.rules);
        Violation { what, by: by.clone(), way, test }
    }
}
