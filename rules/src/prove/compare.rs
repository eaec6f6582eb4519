//! What an edit of a pack changes for any host.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::{
    behaviour::{Behaviour, alert_effects},
    effect::{Effect, ImpactOf, impact, unworded},
    encode::Subject,
    health::sources,
    logic::{Bit, Logic, NO},
    memory::Reach,
    term::UNBOUND,
    witness::{Found, find},
};
use crate::{
    eval::RuleSet,
    ir::{
        limits,
        pack::{DeclaredState, Pack},
        purpose::{Purpose, PurposeKind},
        signature::Impact,
        snapshot::Snapshot,
    },
};

/// Hosts that may be sought in vain for one consequence.
const MAX_UNSURE: usize = 4;
/// Consequences that get an example.
const MAX_EXAMPLES: usize = 8;

/// Whether two packs treat every host alike.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Sameness {
    /// They differ at most in their words, and in the order of what does not depend on it.
    Equivalent,
    /// They differ for a host that the real evaluator has confirmed, or in what they declare of states.
    Different,
    /// They may differ.
    Undecided,
}

/// What an edit changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Comparison {
    /// The answer in one word.
    pub verdict: Sameness,
    /// The gravest first.
    pub consequences: Vec<Consequence>,
}

/// One thing that the new pack does to a host and the old does not, or the reverse.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Consequence {
    /// E.g. `can now interrupt a host, by redfish.force_restart`.
    pub what: String,
    /// The states in which the solver has not excluded it.
    pub states: Vec<String>,
    /// Whether a host with an instance can be among them.
    pub tenants: bool,
    /// Whether the real evaluator has confirmed it, or it is in what the packs declare.
    pub confirmed: bool,
    /// A file of tests with such a host, which expects what the new pack does; only of the gravest consequences.
    pub test: Option<String>,
}

/// An effect that one pack has for hosts for which the other has not: whether that is the new pack, and the effect.
type Change = (bool, Effect);

/// Compares two packs over all hosts.
#[must_use]
pub fn compare(old: &RuleSet, new: &RuleSet, impacts: ImpactOf) -> Comparison {
    let found = if old.hash() == new.hash() && (&old.timeouts, &old.limits) == (&new.timeouts, &new.limits) {
        Some(Vec::new())
    } else {
        Logic::ask(limits::PROOF_STEPS, |logic| consequences(logic, old, new, impacts))
    };
    let verdict = match &found {
        Some(all) if all.is_empty() => Sameness::Equivalent,
        Some(all) if all.iter().any(|one| one.confirmed) => Sameness::Different,
        _ => Sameness::Undecided,
    };
    Comparison { verdict, consequences: found.unwrap_or_default() }
}

fn consequences(logic: &Logic, old: &RuleSet, new: &RuleSet, impacts: ImpactOf) -> Vec<Consequence> {
    let (sources, has_other_reports) = (sources(&[old, new]), old.reports != new.reports);
    let was = Subject { logic, pack: old, sources: &sources, reports_tag: 0 };
    let is = Subject { pack: new, reports_tag: has_other_reports.into(), ..was };
    let judging = |pack: &'_ Pack| (pack.views.judged_by, pack.views.prevents.clone());
    let asks_alerts = has_other_reports || judging(old) != judging(new);
    let alerts =
        Vec::from_iter(alert_effects(&was).chain(alert_effects(&is)).filter(|_| asks_alerts).collect::<BTreeSet<_>>());
    let mut reach = Reach::of(is);
    let (mut changes, mut declared) = (BTreeMap::<Change, Vec<(usize, Bit)>>::new(), declared_changes(old, new));
    for (number, (behaviour, solver)) in reach.states.iter_mut().enumerate() {
        let Some(former) = old.state(&behaviour.state.path).map(|state| Behaviour::of(was, state)) else { continue };
        if time_limit(&former) != time_limit(behaviour) {
            declared.entry("has another time limit").or_default().push(behaviour.state.path.to_string());
        }
        let (before, after) = (former.effects(&alerts), behaviour.effects(&alerts));
        for effect in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
            let [before, after] = [&before, &after].map(|effects| effects.get(effect).copied().unwrap_or(NO));
            for (is_new, when) in [(true, logic.and(after, !before)), (false, logic.and(before, !after))] {
                if when != NO && solver.may_hold_with_any_dpus(&[when]) {
                    let key = if matches!(effect, Effect::Decides(_)) {
                        (true, Effect::Decides(String::new()))
                    } else {
                        (is_new, effect.clone())
                    };
                    changes.entry(key).or_default().push((number, when));
                }
            }
        }
    }
    let gravity = |(is_new, effect): &Change| match effect {
        Effect::Does(action) if *is_new => 2 - impact(new, impacts, action) as u8,
        Effect::Deletes | Effect::Boots(_) => 2 * u8::from(!*is_new),
        Effect::Allocatable => 1 + u8::from(*is_new),
        Effect::Decides(_) => 9,
        _ => 3 + u8::from(!*is_new),
    };
    let mut changes = Vec::from_iter(changes);
    changes.sort_by_key(|(change, _)| gravity(change));
    let mut all: Vec<Consequence> = Vec::new();
    for (change, mut places) in changes {
        if matches!(change.1, Effect::Decides(_)) {
            let is_named = |state: &DeclaredState| {
                all.iter().any(|one| one.confirmed && one.states.iter().any(|named| named == state.path.as_str()))
            };
            places.retain(|(state, _)| !new.states.get(*state).is_some_and(is_named));
        }
        let what = describe(&change, new, impacts);
        let case = Case { logic, old, new, change: &change, wants_test: all.len() < MAX_EXAMPLES };
        all.extend((!places.is_empty()).then(|| case.consequence(what, &mut reach, &places)));
    }
    let of_states = |(what, states): (&str, _)| Consequence {
        what: what.to_owned(),
        states,
        tenants: false,
        confirmed: true,
        test: None,
    };
    all.into_iter().chain(declared.into_iter().map(of_states)).collect()
}

/// The formulas of a state's time limit. Equal ones are the same limit.
fn time_limit(behaviour: &Behaviour<'_>) -> impl PartialEq + use<> {
    let (encoder, pack) = (&behaviour.of_host, behaviour.of_host.subject.pack);
    let suspended = || pack.no_sla_while.as_ref().map(|guard| encoder.guard(guard, UNBOUND));
    behaviour.state.sla.as_ref().map(|limit| (encoder.value(&limit.expr, UNBOUND), suspended()))
}

/// What has changed beside guards and arms, with its states.
fn declared_changes(old: &Pack, new: &Pack) -> BTreeMap<&'static str, Vec<String>> {
    let flags = |state: &DeclaredState| (state.kind, state.of_dpu, state.barrier, state.aside);
    let of_dpus = |pack: &Pack, other: &Pack| -> Vec<String> {
        pack.states
            .iter()
            .filter(|state| state.of_dpu && other.has_state(&state.path))
            .map(|state| state.path.to_string())
            .collect()
    };
    let those = |pack: &Pack, differs: &dyn Fn(&DeclaredState) -> bool| -> Vec<String> {
        pack.states.iter().filter(|state| differs(state)).map(|state| state.path.to_string()).collect()
    };
    let reordered =
        of_dpus(new, old).into_iter().zip(of_dpus(old, new)).filter(|(is, was)| is != was).map(|(is, _)| is);
    let has_other_purposes = |state: &DeclaredState| {
        let path = state.path.as_str();
        old.has_state(&state.path) && old.purposes.of_state(path).ne(new.purposes.of_state(path))
    };
    let all = [
        ("has a new state", those(new, &|state| !old.has_state(&state.path))),
        ("lacks a state", those(old, &|state| !new.has_state(&state.path))),
        (
            "has another kind of state",
            those(new, &|state| old.state(&state.path).is_some_and(|was| flags(was) != flags(state))),
        ),
        ("gives a state other purposes", those(new, &has_other_purposes)),
        ("starts new hosts elsewhere", those(new, &|state| state.path == new.initial && old.initial != new.initial)),
        ("has states of DPUs in another order", reordered.collect()),
    ];
    let mut all: BTreeMap<_, _> = all.into_iter().filter(|(_, states)| !states.is_empty()).collect();
    all.extend((old.impacts != new.impacts).then(|| ("gives actions another class", Vec::new())));
    let mut of_alerts = Purpose::all().filter(|purpose| purpose.kind() != PurposeKind::State);
    if of_alerts.any(|purpose| old.purposes.patterns(purpose).ne(new.purposes.patterns(purpose))) {
        all.insert("gives probes or classifications other purposes", Vec::new());
    }
    // The controller reads some of them itself.
    let differs = |old: &BTreeMap<_, i64>, new: &BTreeMap<_, i64>| {
        old.iter().any(|(name, was)| new.get(name).is_some_and(|is| is != was))
    };
    all.extend(
        (differs(&old.timeouts, &new.timeouts) || differs(&old.limits, &new.limits))
            .then(|| ("has other times or limits", Vec::new())),
    );
    all
}

fn describe((is_new, effect): &Change, pack: &Pack, impacts: ImpactOf) -> String {
    match effect {
        Effect::Does(action) if *is_new && action.starts_with("instance.release") => {
            format!("can now end an instance, by {action}")
        }
        Effect::Does(action) if *is_new => match impact(pack, impacts, action) {
            Impact::Destroys => format!("can now erase or destroy, by {action}"),
            Impact::Interrupts => format!("can now restart or interrupt, by {action}"),
            Impact::Harmless => format!("can now do {action}"),
        },
        Effect::Allocatable if !is_new => "can now withhold a host from tenants".to_owned(),
        _ if *is_new => format!("can now {}", effect.describe()),
        _ => format!("may no longer {}", effect.describe()),
    }
}

/// The search for a host with one change.
struct Case<'a> {
    logic: &'a Logic,
    old: &'a RuleSet,
    new: &'a RuleSet,
    change: &'a Change,
    wants_test: bool,
}

impl Case<'_> {
    fn is_confirmed(&self, host: &Snapshot) -> bool {
        match self.change {
            (_, Effect::Decides(_)) => unworded(self.old.decision(host)) != unworded(self.new.decision(host)),
            (is_new, effect) => (effect.happens(self.new, host), effect.happens(self.old, host)) == (*is_new, !*is_new),
        }
    }

    fn consequence(&self, what: String, reach: &mut Reach<'_>, places: &[(usize, Bit)]) -> Consequence {
        let path = |state: usize| self.new.states.get(state).map_or("", |state| state.path.as_str());
        let mut states: Vec<String> = places.iter().map(|(state, _)| path(*state).to_owned()).collect();
        states.dedup();
        // The best example is a tenant's host, then one that can come there.
        let mut visits: Vec<_> = reach.visits.iter().collect();
        visits.sort_by_key(|visit| !visit.memory.has_instance);
        let reached = visits.into_iter().flat_map(|visit| {
            let here = places.iter().filter(|(state, _)| *state == visit.state);
            here.map(|(state, when)| {
                (*state, [visit.memory.bits(self.logic, self.new), vec![*when]].concat(), visit.memory.has_instance)
            })
        });
        let (mut tenants, mut unsure, mut found) = (false, 0, None);
        for (state, bits, has_instance) in
            reached.chain(places.iter().map(|(state, when)| (*state, vec![*when], false)))
        {
            let Some((_, solver)) = reach.states.get_mut(state) else { continue };
            match find(self.logic, solver, path(state), &bits, &|host| self.is_confirmed(host)) {
                Found::None => continue,
                Found::Host(sketch) => found = Some((sketch, has_instance)),
                Found::Unsure => unsure += 1,
            }
            tenants |= has_instance;
            if found.is_some() || unsure >= MAX_UNSURE {
                break;
            }
        }
        let confirmed = found.is_some();
        let test = found.filter(|_| self.wants_test).map(|(sketch, has_instance)| {
            sketch
                .shortened(&|host| (host.instance.present || !has_instance) && self.is_confirmed(host))
                .test(&what, self.new)
        });
        Consequence { what, states, tenants, confirmed, test }
    }
}
