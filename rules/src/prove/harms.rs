//! Decides whether a pack can do what the interlocks forbid: no visit may have a host to which a risk of a deed applies.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use serde::Serialize;

use super::{
    behaviour::{Behaviour, Taken},
    effect::{Effect, ImpactOf},
    invariants::{Proof, Prover, TOO_LONG, shortened},
    logic::{Bit, NO},
    violation::Violation,
    witness::Found,
};
use crate::{
    eval::RuleSet,
    ir::{
        diagnostic::Place,
        harm::{
            condition::Condition,
            deed::{Deed, Deeds},
            kinds::Harm,
            risks::Risk,
        },
        pack::{Arm, Verb},
        purpose::Purpose,
        snapshot::Snapshot,
    },
};

/// A host is sought in vain so many times for one site, before that counts as undecided.
const MAX_UNSURE: usize = 4;
/// Only so many sites of a harm get a short example. That is costly, and one wrong move can lead to a hundred sites.
const SHORTENED_SITES: usize = 3;
/// A line that is confirmed in so many states shares its first example with all others that the solver does not exclude.
const EXAMPLES_OF_LINE: usize = 2;

/// The verdicts on a pack's own invariants, and on the harms that are always checked.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Safety {
    /// One verdict for each `never` line, in their order.
    pub invariants: Vec<Proof>,
    /// One verdict for each of [`Harm::all`].
    pub harms: Vec<HarmProof>,
}

/// Whether a pack can do a harm.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct HarmProof {
    /// The harm that was sought.
    pub harm: Harm,
    /// All places where the pack can do it, the nearest first.
    pub sites: Vec<HarmSite>,
    /// The places where it was neither found nor excluded, in words.
    pub doubts: Vec<String>,
}

impl HarmProof {
    /// True if the pack does this harm to no host.
    #[must_use]
    pub fn is_proved(&self) -> bool {
        self.sites.is_empty() && self.doubts.is_empty()
    }
}

/// One place where a pack can do a harm.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct HarmSite {
    /// Names the harm, the state, the deed and the rule that leads there. Edits of other rules do not change it.
    pub key: String,
    /// A host to which the line does it. If the line does it in many states, the host can be in another of them.
    pub violation: Violation,
}

impl RuleSet {
    /// Decides the pack's invariants, and whether it can do a [`Harm`]. The rules and states in `exempt_rules` count as
    /// if their arms said `may_interrupt`.
    #[must_use]
    pub fn prove_safety(&self, impacts: ImpactOf, exempt_rules: &[String]) -> Safety {
        let mut harms =
            Vec::from_iter(Harm::all().map(|harm| HarmProof { harm, sites: Vec::new(), doubts: Vec::new() }));
        let mut is_complete = false;
        let invariants = self.decide_then(&Vec::from_iter(&self.invariants), impacts, exempt_rules, |prover| {
            prover.seek_harms(&mut harms);
            is_complete = !prover.logic.is_spent();
        });
        if !is_complete {
            for proof in &mut harms {
                proof.doubts.push(TOO_LONG.to_owned());
            }
        }
        Safety { invariants, harms }
    }
}

/// A deed in one state, with one of its risks.
struct Suspect<'a> {
    risk: &'static Risk,
    effect: Effect,
    /// The deed is done to these hosts, and the risk applies to them.
    hosts: Bit,
    place: &'a Place,
    /// Boots and tasks of the discovery image have no arm.
    arm: Option<&'a Arm>,
}

/// What the search for harms has done so far.
#[derive(Default)]
struct Search {
    /// The keys of all sites.
    keys: BTreeSet<String>,
    /// How often a host was sought in vain, by the key.
    vain_tries: BTreeMap<String, usize>,
    /// The confirmed hosts, by the harm, the deed and its line.
    examples: BTreeMap<String, Vec<Violation>>,
}

impl Search {
    fn add_site(&mut self, proof: &mut HarmProof, key: String, violation: Violation) {
        self.keys.insert(key.clone());
        proof.sites.push(HarmSite { key, violation });
    }
}

impl<'a> Prover<'a> {
    pub(super) fn seek_harms(&mut self, proofs: &mut [HarmProof]) {
        let suspects = Vec::from_iter((0..self.reach.states.len()).map(|state| self.harm_suspects(state)));
        let mut search = Search::default();
        for visit in 0..self.reach.visits.len() {
            let Some(here) = self.reach.visits.get(visit).and_then(|visit| suspects.get(visit.state)) else { continue };
            // Most visits are cleared by this one question.
            if !self.reach.may_hold(visit, self.logic.any(here.iter().map(|suspect| suspect.hosts))) {
                continue;
            }
            let mut causes = Vec::from_iter(
                self.reach.departures(visit).into_iter().map(|arm| format!(", after{}", rule_in_words(arm))),
            );
            if causes.is_empty() {
                causes.push(String::new());
            }
            for suspect in here {
                let Some(proof) = proofs.iter_mut().find(|proof| proof.harm == suspect.risk.harm) else { continue };
                if self.is_excused(visit, suspect) {
                    continue;
                }
                for cause in &causes {
                    self.examine(visit, suspect, cause, proof, &mut search);
                }
            }
        }
    }

    /// True if a request has led the host here that agrees to the deed. A state that no rule leads to has no `boots`
    /// line of its own, so what a host would boot there is left to the interlocks.
    fn is_excused(&self, visit: usize, suspect: &Suspect<'a>) -> bool {
        let Some(here) = self.reach.visits.get(visit) else { return false };
        let is_followed =
            |excuse: &Condition| matches!(excuse, Condition::True(fact) if here.memory.followed_request == Some(*fact));
        let is_assumed_boot = matches!(suspect.effect, Effect::Boots(_)) && !self.reach.is_led_to(here.state);
        is_assumed_boot || suspect.risk.unless.iter().any(is_followed)
    }

    /// Adds the suspect to the proof: as a site if a host is confirmed, or else as a doubt.
    fn examine(
        &mut self,
        visit: usize,
        suspect: &Suspect<'a>,
        cause: &str,
        proof: &mut HarmProof,
        search: &mut Search,
    ) {
        let rules = self.rules;
        let Some(state) = self.reach.visits.get(visit).and_then(|visit| rules.states.get(visit.state)) else { return };
        let what = format!("{} in {}", suspect.effect.describe(), state.path);
        let key = format!("{}: {what}{}{cause}", proof.harm.name(), suspect.arm.map(rule_in_words).unwrap_or_default());
        let is_given_up = search.vain_tries.get(&key).is_some_and(|tries| *tries >= MAX_UNSURE);
        if search.keys.contains(&key) || is_given_up || !self.reach.may_hold(visit, suspect.hosts) {
            return;
        }
        let line = format!("{} {} {}{cause}", proof.harm.name(), suspect.effect.describe(), suspect.place);
        let examples = search.examples.entry(line).or_default();
        if examples.len() >= EXAMPLES_OF_LINE
            && let Some(example) = examples.first().cloned()
        {
            search.add_site(proof, key, example);
            return;
        }
        let start_of_doubt = format!("{} may {what},", suspect.place);
        let is_harmed = |host: &Snapshot| suspect.risk.applies(rules, host) && suspect.effect.happens(rules, host);
        match self.find(visit, &[suspect.hosts], &is_harmed) {
            Found::None => {}
            Found::Host(sketch) if self.is_reached(visit) => {
                let sketch = if proof.sites.len() < SHORTENED_SITES { shortened(sketch, &is_harmed) } else { sketch };
                let violation = self.violation(proof.harm.never(), visit, &suspect.effect, suspect.place, &sketch);
                examples.push(violation.clone());
                search.add_site(proof, key, violation);
                proof.doubts.retain(|known| !known.starts_with(&start_of_doubt));
            }
            _ => {
                *search.vain_tries.entry(key).or_default() += 1;
                let is_found = proof.sites.iter().any(|known| known.violation.what == what);
                if !is_found && !proof.doubts.iter().any(|known| known.starts_with(&start_of_doubt)) {
                    proof.doubts.push(self.doubt(visit, &[suspect.hosts], suspect.place, &what));
                }
            }
        }
    }

    fn harm_suspects(&self, state: usize) -> Vec<Suspect<'a>> {
        let Some((behaviour, _)) = self.reach.states.get(state) else { return Vec::new() };
        let meets = |condition| self.logic.meets(condition, self.rules, &behaviour.state.path);
        let at_risk = |risk: &Risk, when| {
            self.logic.all([when, meets(Condition::All(risk.when)), !meets(Condition::Any(risk.unless))])
        };
        let mut suspects = Vec::new();
        for taken in &behaviour.taken {
            for (deed, effect) in self.deeds_of_arm(behaviour, taken) {
                for risk in deed.risks().iter().filter(|risk| !self.is_declared(taken, risk.harm)) {
                    let hosts = at_risk(risk, taken.when);
                    suspects.push(Suspect {
                        risk,
                        effect: effect.clone(),
                        hosts,
                        place: &taken.arm.place,
                        arm: Some(taken.arm),
                    });
                }
            }
        }
        for (effect, when, place, _) in self.deeds.get(state).into_iter().flatten() {
            for risk in self.deed_of_view(effect).risks() {
                suspects.push(Suspect { risk, effect: effect.clone(), hosts: at_risk(risk, *when), place, arm: None });
            }
        }
        suspects.retain(|suspect| suspect.hosts != NO);
        suspects
    }

    /// True if the pack or the site has declared that the arm may do this harm.
    fn is_declared(&self, taken: &Taken<'a>, harm: Harm) -> bool {
        if harm == Harm::RetiresFreeHost {
            return taken.arm.may_retire.is_some();
        }
        harm.is_interruption() && self.rules.is_exempt(taken.number, self.exempt_rules)
    }

    fn deeds_of_arm(&self, behaviour: &Behaviour<'a>, taken: &Taken<'a>) -> Vec<(Deed, Effect)> {
        let arm = taken.arm;
        let from = &behaviour.state.path;
        let to = match arm.verb {
            Verb::Go(to) | Verb::HostGo(to) => self.rules.states.get(to).map(|state| &state.path),
            _ => None,
        };
        let deeds = Deeds::new(self.rules, from, to, &arm.actions).for_dpus(taken.acts_on_dpus());
        let mut all = Vec::new();
        for action in &arm.actions {
            let effect = Effect::Does(Arc::clone(&action.name));
            all.push((deeds.of_action(action, (self.impacts)(&action.name)), effect.clone()));
            if deeds.decommissions_by(action) {
                all.push((Deed::Decommissions, effect));
            }
        }
        all.extend(deeds.of_moves().into_iter().map(|(deed, to)| (deed, Effect::Enters(to.as_str().into()))));
        // The deletion in a state for that was judged when the host entered the state.
        if matches!(arm.verb, Verb::Delete)
            && !self.rules.purposes.includes_with_defaults(Purpose::Deletion, from.as_str())
        {
            all.push((Deed::Deletes, Effect::Deletes));
        }
        all
    }

    /// Returns the deed of a `boots` or `scout_task` line. The effects of arms count as harmless here.
    fn deed_of_view(&self, effect: &Effect) -> Deed {
        let views = &self.rules.views;
        if let Effect::Does(name) = effect
            && views.scout.iter().any(|line| line.task.action() == **name)
        {
            return Deed::of_work(self.rules, name, (self.impacts)(name));
        }
        let boot = views.boots.iter().find(|line| Effect::boots(line.target) == *effect);
        boot.map_or(Deed::Harmless, |line| Deed::of_boot(line.target))
    }
}

/// Names an arm by its rule and its conditions, so that a wider condition gives another key.
pub(super) fn rule_in_words(arm: &Arm) -> String {
    let mut words = format!(" {}", arm.rule.as_deref().unwrap_or("its own arm"));
    for (guard, polarity) in &arm.conditions {
        words += &format!(" {polarity:?} {}", guard.text);
    }
    words
}
