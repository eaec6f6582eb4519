//! What an edit of a pack changes for any host.

use std::collections::BTreeSet;

use super::{
    behaviour::{Behaviour, alert_effects},
    blame::{Blame, Blamed, HostsIn},
    change::{Affected, Change, Gravity},
    comparison::{Cause, Comparison, Consequence, Sameness},
    declared::{declared_changes, time_limit},
    edits::{Edit, EditKind, Edits},
    effect::{Effect, ImpactOf, unworded},
    encode::Subject,
    health::sources,
    invariants::Prover,
    logic::{Bit, Logic},
    memory::{Memory, Reach},
    new_harms::{NewHarm, new_harms},
    witness::{Found, find},
};
use crate::{
    eval::RuleSet,
    ir::{limits, pack::Pack, snapshot::Snapshot},
};

/// Hosts that may be sought in vain for one consequence.
const MAX_UNSURE: usize = 4;
/// Consequences that get an example.
const MAX_EXAMPLES: usize = 8;

/// Compares two packs over all hosts.
#[must_use]
pub fn compare(old: &RuleSet, new: &RuleSet, impacts: ImpactOf) -> Comparison {
    if old.hash() == new.hash() && (&old.timeouts, &old.limits) == (&new.timeouts, &new.limits) {
        return Comparison::empty(Sameness::Equivalent);
    }
    Logic::ask(limits::PROOF_STEPS, |logic| compare_with(logic, old, new, impacts))
        .unwrap_or_else(|| Comparison::empty(Sameness::Undecided))
}

fn compare_with(logic: &Logic, old: &RuleSet, new: &RuleSet, impacts: ImpactOf) -> Comparison {
    let sources = sources(&[old, new]);
    let was = Subject { logic, pack: old, sources: &sources, reports_tag: 0 };
    let is = Subject { pack: new, reports_tag: (old.reports != new.reports).into(), ..was };
    let mut prover = Prover::new(new, is, impacts);
    let mut declared = declared_changes(old, new);
    let mut blame = Blame::new(Edits::between(old, new), alerts_to_compare(&was, &is));
    for (number, (behaviour, solver)) in prover.reach.states.iter_mut().enumerate() {
        let Some(former) = old.state(&behaviour.state.path).map(|state| Behaviour::of(was, state)) else { continue };
        if time_limit(&former) != time_limit(behaviour) {
            declared.entry("has another time limit").or_default().push(behaviour.state.path.to_string());
        }
        blame.add_state(number, &former, behaviour, solver);
    }

    let mut suspicions = Vec::new();
    for (edit, blamed) in &blame.by_edit {
        for (change, mut hosts) in blamed.changes.clone() {
            let reach = &mut prover.reach;
            // A request can be held up only where a host with an instance can come.
            if change.effect == Effect::HoldsUp {
                hosts.retain(|hosts| is_reached(reach, hosts, |memory| memory.has_instance));
            }
            // A host can be offered only where one without an instance can come.
            if change.effect == Effect::Allocatable {
                hosts.retain(|hosts| is_reached(reach, hosts, |memory| !memory.has_instance));
            }
            let is_used = |memory: &Memory| memory.is_in_use && memory.is_rented();
            let affected = Affected {
                are_used: hosts.iter().any(|hosts| is_reached(reach, hosts, is_used)),
                states: hosts.iter().map(|hosts| new.path_of(hosts.state)).collect(),
            };
            let mut gravity = change.gravity(new, impacts, &affected);
            // What unchanged arms do is requested work, unless the proofs of the harms say otherwise.
            if gravity <= Gravity::Interrupts && blamed.of_other_arms.contains(&change) {
                gravity = Gravity::Begins;
            }
            suspicions.push(Suspicion { edit, blamed, gravity, change, hosts });
        }
    }
    suspicions.sort_by_key(|suspicion| suspicion.gravity);

    let harms = new_harms(&mut prover, old, &blame);
    let mut comparison = Search { logic, old, new, reach: prover.reach }.confirm_all(suspicions, harms, &blame);
    for (what, states) in declared {
        let one = Consequence { what: what.to_owned(), states, tenants: false, confirmed: true, test: None };
        comparison.add(&one);
        comparison.causes.push(Cause { consequences: vec![one], ..Cause::default() });
    }
    comparison
}

/// True if some of the hosts can come to their state with such a memory.
fn is_reached(reach: &mut Reach<'_>, hosts: &HostsIn, is_meant: impl Fn(&Memory) -> bool) -> bool {
    (0..reach.visits.len()).any(|number| {
        let is_there =
            reach.visits.get(number).is_some_and(|visit| visit.state == hosts.state && is_meant(&visit.memory));
        is_there && reach.may_hold(number, hosts.when)
    })
}

/// Returns the questions to the report that hosts are judged by, unless both packs judge alike.
fn alerts_to_compare(old: &Subject<'_>, new: &Subject<'_>) -> Vec<Effect> {
    let judging = |pack: &Pack| (pack.views.judged_by, pack.views.prevents.clone());
    if old.pack.reports == new.pack.reports && judging(old.pack) == judging(new.pack) {
        return Vec::new();
    }
    Vec::from_iter(alert_effects(old).chain(alert_effects(new)).collect::<BTreeSet<_>>())
}

/// A consequence of an edit that the solver has not excluded.
struct Suspicion<'a> {
    edit: &'a Option<Edit>,
    blamed: &'a Blamed,
    gravity: Gravity,
    change: Change,
    hosts: Vec<HostsIn>,
}

/// Returns an edit as a cause, still without consequences.
fn cause(edit: &Option<Edit>, blame: &Blame<'_>) -> Cause {
    Cause {
        at: edit.as_ref().map(|edit| edit.place.clone()),
        removed: edit.as_ref().is_some_and(|edit| edit.kind == EditKind::Removed),
        consequences: Vec::new(),
        passed_over: blame.by_edit.get(edit).into_iter().flat_map(|blamed| &blamed.passed_over).cloned().collect(),
    }
}

/// The search for hosts that the real evaluator treats as suspected.
struct Search<'a> {
    logic: &'a Logic,
    old: &'a RuleSet,
    new: &'a RuleSet,
    reach: Reach<'a>,
}

/// Hosts among which an example is sought.
struct Candidates {
    state: usize,
    bits: Vec<Bit>,
    have_tenants: bool,
}

impl Search<'_> {
    fn confirm_all(mut self, suspicions: Vec<Suspicion<'_>>, harms: Vec<NewHarm>, blame: &Blame<'_>) -> Comparison {
        let mut harms = harms.into_iter().peekable();
        let add_harm = |comparison: &mut Comparison, harm: NewHarm| {
            comparison.add(&harm.consequence);
            comparison.add_to_cause(cause(&harm.edit, blame), harm.consequence);
        };
        let mut comparison = Comparison::empty(Sameness::Equivalent);
        // "Decides otherwise" is said only of the states of which nothing more exact is said.
        let mut explained = BTreeSet::new();
        for mut suspicion in suspicions {
            while let Some(harm) = harms.next_if(|harm| harm.gravity < suspicion.gravity) {
                add_harm(&mut comparison, harm);
            }
            let edit = suspicion.edit;
            if matches!(suspicion.change.effect, Effect::Decides(_)) {
                suspicion.hosts.retain(|hosts| !explained.contains(&(edit, hosts.state)));
            }
            if suspicion.hosts.is_empty() {
                continue;
            }
            let consequence = self.consequence(&suspicion, comparison.consequences.len() < MAX_EXAMPLES);
            comparison.add(&Consequence { what: suspicion.change.listed_as(suspicion.gravity), ..consequence.clone() });
            if !suspicion.blamed.own.contains(&suspicion.change) {
                continue;
            }
            if consequence.confirmed {
                explained.extend(suspicion.hosts.iter().map(|hosts| (edit, hosts.state)));
            }
            comparison.add_to_cause(cause(edit, blame), consequence);
        }
        harms.for_each(|harm| add_harm(&mut comparison, harm));
        comparison
    }

    fn consequence(&mut self, suspicion: &Suspicion<'_>, wants_test: bool) -> Consequence {
        let Self { logic, old, new, .. } = *self;
        let is_confirmed = |host: &Snapshot| has_changed(&suspicion.change, old, new, host);
        let mut states: Vec<_> = suspicion.hosts.iter().map(|hosts| new.path_of(hosts.state).to_owned()).collect();
        states.dedup();
        let what = suspicion.change.describe(suspicion.gravity);
        let mut one = Consequence { what, states, tenants: false, confirmed: false, test: None };

        // The best example is a tenant's host, then one that can come there.
        let mut visits: Vec<_> = self.reach.visits.iter().collect();
        visits.sort_by_key(|visit| (!visit.memory.is_in_use, !visit.memory.has_instance));
        let reached = visits.into_iter().flat_map(|visit| {
            suspicion.hosts.iter().filter(|hosts| hosts.state == visit.state).map(|hosts| Candidates {
                state: hosts.state,
                bits: [&visit.bits[..], &[hosts.when]].concat(),
                have_tenants: visit.memory.is_in_use,
            })
        });
        let any = |hosts: &HostsIn| Candidates { state: hosts.state, bits: vec![hosts.when], have_tenants: false };
        let mut unsure = 0;
        for Candidates { state, bits, have_tenants } in reached.chain(suspicion.hosts.iter().map(any)) {
            let Some((_, solver)) = self.reach.states.get_mut(state) else { continue };
            match find(logic, solver, new.path_of(state), &bits, &is_confirmed) {
                Found::None => continue,
                Found::Unsure => unsure += 1,
                Found::Host(sketch) => {
                    one.confirmed = true;
                    if wants_test {
                        let is_example =
                            |host: &Snapshot| (host.instance.present || !have_tenants) && is_confirmed(host);
                        one.test = Some(sketch.shortened(&is_example).test(&one.what, new));
                    }
                }
            }
            one.tenants |= have_tenants;
            if one.confirmed || unsure >= MAX_UNSURE {
                break;
            }
        }
        one
    }
}

/// True if the real evaluator shows a change for this host.
fn has_changed(change: &Change, old: &RuleSet, new: &RuleSet, host: &Snapshot) -> bool {
    match &change.effect {
        Effect::Decides(_) => unworded(old.decision(host)) != unworded(new.decision(host)),
        effect => effect.happens(new, host) == change.is_new && effect.happens(old, host) != change.is_new,
    }
}
