//! Searches for a host that goes round a circle of states while its facts stay as they are.
//!
//! The search follows moves as long as one host can satisfy all their conditions together. A way that returns to its
//! start counts only if the real evaluator takes such a host round it again and again. Finding none proves nothing: the
//! search leaves out the states of DPUs, and most moves whose actions may change what the next guard reads. The
//! controller notices the remaining circles when a host runs into them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::{
    behaviour::Behaviour,
    encode::Subject,
    health::sources,
    logic::{Atom, Bit, Logic, NO},
    solver::Solver,
    term::{Named, Term, Unknown, What},
    witness::{Found, find},
};
use crate::{
    eval::RuleSet,
    ir::{
        decision::Decision,
        diagnostic::{Diagnostic, Place},
        pack::{Arm, DeclaredState, Verb},
        read_set::RecordKind,
        snapshot::{Area as _, Fact, Host, Instance, Relation, Site, Snapshot, State},
        trace::ArmResult,
    },
};

/// The search ends after this much work.
const MAX_STEPS: u64 = 20_000_000;
/// The search follows at most this many ways from one state.
const MAX_WAYS: usize = 200;
/// A rule that waits this many seconds between its turns is taken for periodic work.
const PERIODIC_SECONDS: i64 = 600;
/// The first turn can rest on notes and counters that it drops, so the evaluator has to confirm more.
const CONFIRMED_TURNS: usize = 3;

/// For each state, this has the states that a host can move to, with the condition of each move.
type Moves = BTreeMap<usize, BTreeMap<usize, Bit>>;

/// A circle counts if all its arms are of one of these kinds, because then no action of it ends it.
#[derive(Clone, Copy)]
enum ArmKind {
    WithoutActions,
    /// The arm's conditions read nothing that an action changes.
    OnFixedFacts,
}

impl ArmKind {
    fn includes(self, arm: &Arm) -> bool {
        // An arm that counts may be a bounded retry, and a failure changes the facts.
        if !arm.counts.is_empty() || arm.cause.is_some() || arm.clears_failure {
            return false;
        }
        match self {
            Self::WithoutActions => arm.actions.is_empty(),
            Self::OnFixedFacts => {
                let mut reads = arm.conditions.iter().map(|(guard, _)| &guard.reads);
                arm.select.is_none()
                    && reads.all(|read| read.reports.is_empty() && read.facts.iter().copied().all(is_fixed))
            }
        }
    }
}

/// An instance counts as fixed, because only its tenant brings it and has it released.
fn is_fixed(fact: &Fact) -> bool {
    [Site::NAME, State::NAME].contains(&fact.area)
        || [Host::labels, Host::model, Host::reserved_for, Instance::present].contains(&fact.id)
}

/// One host may be able to take this way.
#[derive(Clone)]
struct Way {
    /// The host enters these states, in order.
    states: Vec<usize>,
    conditions: Vec<Bit>,
}

impl RuleSet {
    /// Returns warnings of circles of states that a host goes round while its facts stay as they are. An empty list does
    /// not prove that there are none.
    #[must_use]
    pub fn circles(&self) -> Vec<Diagnostic> {
        let mut warnings = Vec::new();
        Logic::ask(MAX_STEPS, |logic| {
            let sources = sources(&[self]);
            let subject = Subject { logic, pack: self, sources: &sources, reports_tag: 0 };
            let of_host = self.states.iter().enumerate().filter(|(_, state)| !state.of_dpu);
            let behaviours = of_host.map(|(number, state)| (number, Behaviour::of(subject, state))).collect();
            for kind in [ArmKind::WithoutActions, ArmKind::OnFixedFacts] {
                let mut search = Search { rules: self, logic, kind, moves: moves(logic, &behaviours, kind) };
                for start in 0..self.states.len() {
                    if logic.is_spent() {
                        return;
                    }
                    warnings.extend(search.shortest_circle(start));
                    // Without this state, no later start finds the same circle again.
                    search.moves.remove(&start);
                }
            }
        });
        warnings.sort_by(|one: &Diagnostic, other| one.place.cmp(&other.place));
        warnings.dedup_by(|one, other| one.place == other.place);
        warnings
    }
}

fn moves(logic: &Logic, behaviours: &BTreeMap<usize, Behaviour<'_>>, kind: ArmKind) -> Moves {
    let mut moves = Moves::new();
    for (from, behaviour) in behaviours {
        let is_uneventful = nothing_has_happened(logic, behaviour.state);
        for taken in behaviour.taken.iter().filter(|taken| kind.includes(taken.arm)) {
            let Verb::Go(to) = taken.arm.verb else { continue };
            let condition = moves.entry(*from).or_default().entry(to).or_insert(NO);
            *condition = logic.or(*condition, logic.and(taken.when, is_uneventful));
        }
    }
    moves
}

/// Returns the condition that a host's stay in a state is short, and has had no event and no action.
fn nothing_has_happened(logic: &Logic, state: &DeclaredState) -> Bit {
    let of_host = |what| Term::Unknown(Unknown { dpu: None, what });
    let mut conditions = Vec::new();
    for fact in state.reads.facts.iter().copied() {
        let term = of_host(What::Fact(Named(fact)));
        match fact.source.map(|source| source.relation) {
            Some(Relation::AfterState) => conditions.push(!logic.atom(Atom::True(term))),
            Some(Relation::InState) => conditions.push(!logic.atom(Atom::AtLeast(term, PERIODIC_SECONDS))),
            _ => {}
        }
    }
    for (kind, name, _) in &state.reads.records {
        if *kind == RecordKind::Action {
            conditions.push(logic.is(&of_host(What::Status(name.clone())), &"".into()));
        }
    }
    logic.all(conditions)
}

struct Search<'a> {
    rules: &'a RuleSet,
    logic: &'a Logic,
    kind: ArmKind,
    moves: Moves,
}

impl Search<'_> {
    fn shortest_circle(&self, start: usize) -> Option<Diagnostic> {
        let leading_back = self.states_leading_to(start);
        let mut solver = Solver::new(self.logic);
        let mut ways = VecDeque::from([Way { states: Vec::new(), conditions: Vec::new() }]);
        for _ in 0..MAX_WAYS {
            let way = ways.pop_front()?;
            for (to, condition) in self.moves.get(way.states.last().unwrap_or(&start))? {
                if !leading_back.contains(to) || way.states.contains(to) {
                    continue;
                }
                let mut longer = way.clone();
                longer.states.push(*to);
                longer.conditions.push(*condition);
                if !solver.may_hold(&longer.conditions) {
                    continue;
                }
                if *to != start {
                    ways.push_back(longer);
                } else if let Some(warning) = self.confirm(&mut solver, &longer) {
                    return Some(warning);
                }
            }
        }
        None
    }

    /// Returns the states from which one or more moves lead to `goal`.
    fn states_leading_to(&self, goal: usize) -> BTreeSet<usize> {
        let mut found = BTreeSet::new();
        let mut open = vec![goal];
        while let Some(state) = open.pop()
            && self.logic.spend(self.moves.len() as u64)
        {
            for (from, targets) in &self.moves {
                if targets.contains_key(&state) && found.insert(*from) {
                    open.push(*from);
                }
            }
        }
        found
    }

    /// Returns the warning of a circle, if there is a host that the real evaluator takes round it.
    fn confirm(&self, solver: &mut Solver<'_>, circle: &Way) -> Option<Diagnostic> {
        let start = self.rules.states.get(*circle.states.last()?)?.path.as_str();
        let goes_round = |host: &Snapshot| self.go_round(host, circle).is_some();
        let Found::Host(sketch) = find(self.logic, solver, start, &circle.conditions, &goes_round) else { return None };
        let sketch = sketch.shortened(&goes_round);
        let places = self.go_round(&sketch.host()?, circle)?;
        let mut words = vec![start.to_owned()];
        for (state, place) in circle.states.iter().zip(&places) {
            words.push(format!("{} ({}:{})", self.rules.states.get(*state)?.path, place.file, place.line));
        }
        Some(Diagnostic {
            place: places.first()?.clone(),
            check: "circle",
            message: format!("a host can go round in a circle: {}", words.join(" → ")),
            hint: format!(
                "make one of these arms wait, or end what sends the host there; such a host, as a test:\n{}",
                sketch.test("A host goes round in a circle", self.rules)
            ),
        })
    }

    /// Returns the places of the arms of a turn, or `None` if the host leaves the circle or stops.
    fn go_round(&self, host: &Snapshot, circle: &Way) -> Option<Vec<Place>> {
        let mut host = host.clone();
        host.state.actions.clear();
        let mut places = Vec::new();
        for _ in 0..CONFIRMED_TURNS {
            places.clear();
            for state in &circle.states {
                let arm = self.make_move(&mut host)?;
                if host.state.path != self.rules.states.get(*state)?.path || !self.kind.includes(arm) {
                    return None;
                }
                places.push(arm.place.clone());
            }
        }
        Some(places)
    }

    /// Moves a host on arrival, or else after as long a stay as it was found with. Returns the arm that has moved it.
    fn make_move(&self, host: &mut Snapshot) -> Option<&Arm> {
        let since = std::mem::replace(&mut host.state.since, host.now);
        let mut decided = self.rules.decide(host);
        host.state.since = since;
        if matches!(&decided.decision, Decision::Wait(wait) if wait.actions.is_empty() && wait.recheck_after.is_some())
        {
            decided = self.rules.decide(host);
        }
        let Decision::Go(go) = decided.decision else { return None };
        host.state.path = go.to;
        host.state.counters = go.counters;
        host.state.notes = go.notes;
        let taken = decided.trace.steps.iter().rfind(|step| step.result == ArmResult::Taken)?;
        self.rules.arms.get(taken.arm as usize)
    }
}
