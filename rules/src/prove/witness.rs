//! Finds a host for which formulas hold. Only one that the real evaluator confirms is returned, so the search may guess.

use std::collections::{BTreeMap, BTreeSet};

use serde_yaml::Value as Yaml;
use types::ConfigVersion;

use super::{
    logic::{Atom, Bit, Logic},
    sketch::{Sketch, field},
    solver::Solver,
    term::{DpuNumber, OWN_DPUS, Term, Unknown, What},
};
use crate::{
    eval::env::Env,
    ir::{
        expr::{Owner, Record},
        health::Reports,
        operand::Operand,
        snapshot::{FactType, Snapshot, Value, fact_dictionary},
    },
    suite::NOW,
};

/// Solutions of the solver that are tried.
const TRIES: usize = 6;
/// The work of making a host from a sketch.
const STEPS_OF_HOST: u64 = 2_000;
/// The timestamps from which several facts follow: area and name.
const TIMESTAMPS: [(&str, &str); 6] = [
    ("host", "rebooted_at"),
    ("host", "reboot_requested_at"),
    ("host", "boot_requested_at"),
    ("bmc", "power_requested_at"),
    ("dpu", "booted_at"),
    ("dpu", "reboot_requested_at"),
];

/// What a search has shown.
pub(super) enum Found {
    /// No host satisfies the formulas.
    None,
    Host(Sketch),
    /// The solver has not excluded one, and none was confirmed.
    Unsure,
}

/// A statement, and whether it has to hold.
type Reason = (Bit, Atom);

/// A value that an unknown is given.
#[derive(Clone)]
enum Given {
    Bool(bool),
    Int(i64),
    Text(String),
    Version(ConfigVersion),
    Texts(Vec<String>),
}

impl Given {
    fn operand(&self) -> Operand<'_> {
        match self {
            Self::Bool(value) => Operand::Bool(*value),
            Self::Int(value) => Operand::Int(*value),
            Self::Text(text) => Operand::Text(text.as_str().into()),
            Self::Version(version) => Operand::Version(*version),
            Self::Texts(texts) => Operand::Texts(texts),
        }
    }

    fn yaml(&self) -> Yaml {
        match self {
            Self::Bool(value) => (*value).into(),
            Self::Int(value) => (*value).into(),
            Self::Text(text) => text.as_str().into(),
            Self::Version(version) => version.to_string().into(),
            Self::Texts(texts) => texts.clone().into(),
        }
    }
}

/// A host in `state` for which `bits` hold, and that `is_confirmed`.
pub(super) fn find(
    logic: &Logic,
    solver: &mut Solver<'_>,
    state: &str,
    bits: &[Bit],
    is_confirmed: &impl Fn(&Snapshot) -> bool,
) -> Found {
    let mut plain = [bits, &[!logic.has_dpu(OWN_DPUS), logic.atom(Atom::Leads)]].concat();
    for tried in 0..TRIES {
        if !solver.may_hold(&plain) {
            let is_excluded = tried == 0 && !solver.may_hold_with_any_dpus(bits);
            return if is_excluded { Found::None } else { Found::Unsure };
        }
        let reasons = solver.reasons(&plain);
        let Some((sketch, host)) = sketch(logic, state, &reasons) else { break };
        if is_confirmed(&host) {
            return Found::Host(sketch);
        }
        let unmet: Vec<_> = unmet(&reasons, &host, &BTreeMap::new()).map(|(bit, _)| *bit).collect();
        // If all are met, it is for something that no formula says; any other solution may do.
        plain.push(!logic.all(if unmet.is_empty() { reasons.iter().map(|(bit, _)| *bit).collect() } else { unmet }));
    }
    Found::Unsure
}

/// A host that meets as many reasons as can be found.
fn sketch(logic: &Logic, state: &str, reasons: &[Reason]) -> Option<(Sketch, Snapshot)> {
    let build = |sketch: &Sketch| logic.spend(STEPS_OF_HOST).then(|| sketch.host()).flatten();
    let holding = || reasons.iter().filter(|(bit, _)| !bit.is_negated()).map(|(_, atom)| atom);
    let dpus = (0..OWN_DPUS)
        .take_while(|dpu| holding().any(|atom| *atom == Atom::MoreDpus(*dpu)))
        .last()
        .map_or(0, |last| last + 1);
    let mut sketch = Sketch::new(state, dpus);
    for atom in holding() {
        match atom {
            Atom::Stored(slot) if slot.dpu.is_none_or(|dpu| dpu < dpus) => sketch.report(slot, None, None),
            Atom::Alert(slot, probe, class) if slot.dpu.is_none_or(|dpu| dpu < dpus) => {
                sketch.report(slot, probe.as_deref(), class.as_deref())
            }
            _ => {}
        }
    }
    let mut host = build(&sketch)?;
    // An unknown that gets a value can make others relevant.
    for _ in 0..3 {
        let given = choose(reasons, &host);
        if given.is_empty() {
            break;
        }
        given
            .iter()
            .filter(|(unknown, _)| unknown.dpu.is_none_or(|dpu| dpu < dpus))
            .for_each(|(unknown, value)| sketch.give(unknown, value.yaml()));
        host = build(&sketch)?;
    }
    let count = |host: &Snapshot| unmet(reasons, host, &BTreeMap::new()).count();
    while count(&host) > 0 {
        let moved =
            with_other_timestamps(&sketch, dpus, host.state.since).filter_map(|moved| Some((build(&moved)?, moved)));
        let Some(better) = moved.into_iter().find(|(moved, _)| count(moved) < count(&host)) else { break };
        (host, sketch) = better;
    }
    Some((sketch, host))
}

fn with_other_timestamps(sketch: &Sketch, dpus: DpuNumber, since: u64) -> impl Iterator<Item = Sketch> {
    let owners = move |area: &str| if area == "dpu" { (0..dpus).map(Some).collect() } else { vec![None] };
    let places =
        TIMESTAMPS.into_iter().flat_map(move |(area, name)| owners(area).into_iter().map(move |dpu| (dpu, area, name)));
    places.flat_map(move |(dpu, area, name)| {
        [since.saturating_sub(2), NOW, 1].map(|at| {
            let mut moved = sketch.clone();
            let derived = fact_dictionary()
                .into_iter()
                .filter(|fact| fact.area == area && fact.source.is_some_and(|source| source.timestamp == name));
            derived.for_each(|fact| moved.remove(&field(dpu, area, fact.name)));
            moved.put(field(dpu, area, name), at.into());
            moved
        })
    })
}

fn terms(atom: &Atom) -> Vec<Term> {
    let mut leaves = Vec::new();
    match atom {
        Atom::True(term) | Atom::Fails(term) => term.leaves(&mut |leaf| leaves.push(leaf.clone())),
        Atom::AtLeast(term, least) => {
            leaves.push(Term::Int(*least));
            term.leaves(&mut |leaf| leaves.push(leaf.clone()));
        }
        Atom::Is(term, text) => {
            leaves.push(Term::Text(text.clone()));
            term.leaves(&mut |leaf| leaves.push(leaf.clone()));
        }
        Atom::Known(unknown) => leaves.push(Term::Unknown(unknown.clone())),
        _ => {}
    }
    leaves
}

/// For each unknown of a reason that the host does not meet, the value with which it meets most.
fn choose(reasons: &[Reason], host: &Snapshot) -> BTreeMap<Unknown, Given> {
    let (mut about, mut given) = (BTreeMap::<Unknown, Vec<Reason>>::new(), BTreeMap::new());
    for reason in reasons {
        for unknown in terms(&reason.1)
            .into_iter()
            .filter_map(|term| if let Term::Unknown(unknown) = term { Some(unknown) } else { None })
        {
            about.entry(unknown).or_default().push(reason.clone());
        }
    }
    for (unknown, own) in &about {
        let mut least = unmet(own, host, &given).count();
        let mut best = None;
        for value in if least == 0 { Vec::new() } else { values(unknown, own, host, &given) } {
            given.insert(unknown.clone(), value.clone());
            let count = unmet(own, host, &given).count();
            if count < least {
                (least, best) = (count, Some(value));
            }
        }
        given.remove(unknown);
        given.extend(best.map(|best| (unknown.clone(), best)));
    }
    given
}

/// The values that are worth trying: near the constants and the other unknowns of its reasons.
fn values(unknown: &Unknown, reasons: &[Reason], host: &Snapshot, given: &BTreeMap<Unknown, Given>) -> Vec<Given> {
    let near: Vec<Term> = reasons.iter().flat_map(|(_, atom)| terms(atom)).collect();
    let operands = near.iter().filter_map(|term| term.value(&|unknown| value_of(unknown, host, given))?.ok());
    let (mut numbers, mut texts) = (BTreeSet::from([0]), BTreeSet::new());
    for operand in operands {
        match operand {
            Operand::Int(number) => drop(numbers.insert(number)),
            Operand::Text(text) => drop(texts.insert(text.into_owned())),
            _ => {}
        }
    }
    match unknown.kind() {
        FactType::Bool => vec![Given::Bool(false), Given::Bool(true)],
        FactType::Word(words) => words.iter().map(|word| Given::Text((*word).to_owned())).collect(),
        FactType::Version => {
            ["V1-T1", "V2-T2"].into_iter().filter_map(|text| text.parse().ok()).map(Given::Version).collect()
        }
        FactType::Text => texts
            .iter()
            .cloned()
            .chain(["", "other"].map(str::to_owned))
            .chain(texts.iter().map(|text| format!("{text}1")))
            .map(Given::Text)
            .collect(),
        FactType::Texts => {
            let is_member = |(bit, atom): &&Reason| !bit.is_negated() && matches!(atom, Atom::True(_));
            let members = reasons.iter().filter(is_member).flat_map(|(_, atom)| terms(atom));
            let members: Vec<_> = members
                .filter_map(|term| if let Term::Text(text) = term { Some(text.to_string()) } else { None })
                .collect();
            let lengths =
                numbers.iter().filter_map(|number| usize::try_from(*number).ok()).filter(|length| *length < 64);
            lengths
                .map(|length| {
                    Given::Texts(
                        members.iter().cloned().chain((members.len()..length).map(|n| format!("other{n}"))).collect(),
                    )
                })
                .collect()
        }
        kind @ (FactType::Int | FactType::Seconds | FactType::Age) => {
            let sums = numbers.iter().flat_map(|one| {
                numbers.iter().take(12).flat_map(|other| [one.saturating_add(*other), one.saturating_sub(*other)])
            });
            let mut all: Vec<i64> = sums.flat_map(|sum| [sum, sum.saturating_add(1), sum.saturating_sub(1)]).collect();
            all.retain(|number| kind != FactType::Age || *number >= 0);
            all.sort_by_key(|number| (*number < 0, number.unsigned_abs()));
            all.dedup();
            all.into_iter().map(Given::Int).collect()
        }
    }
}

/// The reasons about values that do not hold. One about an absent value does not count.
fn unmet<'a>(
    reasons: &'a [Reason],
    host: &'a Snapshot,
    given: &'a BTreeMap<Unknown, Given>,
) -> impl Iterator<Item = &'a Reason> {
    reasons.iter().filter(move |(bit, atom)| {
        let of = |unknown: &Unknown| value_of(unknown, host, given);
        let holds = match atom {
            Atom::True(term) => term.value(&of).and_then(Result::ok).map(|value| value == true),
            Atom::AtLeast(term, least) => term.value(&of).and_then(Result::ok).map(|value| value.int() >= *least),
            Atom::Is(term, text) => term.value(&of).and_then(Result::ok).map(|value| value.text() == &**text),
            Atom::Fails(term) => term.value(&of).map(|value| value.is_err()),
            Atom::Known(unknown) => Some(of(unknown).is_some()),
            _ => None,
        };
        holds == Some(bit.is_negated())
    })
}

fn value_of<'a>(unknown: &Unknown, host: &'a Snapshot, given: &'a BTreeMap<Unknown, Given>) -> Option<Operand<'a>> {
    static NO_REPORTS: Reports = Reports { reports: Vec::new() };
    if let Some(given) = given.get(unknown) {
        return Some(given.operand());
    }
    let dpu = unknown.dpu.map_or(Some(None), |dpu| host.dpus.get(usize::from(dpu)).map(Some))?;
    let (env, owner) = dpu
        .map_or((Env::new(host, &NO_REPORTS), Owner::Host), |dpu| (Env::of_dpu(host, dpu, &NO_REPORTS), Owner::Dpu(0)));
    let value = match &unknown.what {
        What::Fact(fact) => Some(fact.0.value(host, dpu)).filter(|value| *value != Value::Unknown)?.into(),
        What::Counter(name) => env.record(owner, Record::Counter, name),
        What::Note(name) => env.record(owner, Record::Note, name),
        What::Status(name) => Operand::Text(env.action(owner, name).map_or("", |action| action.status.as_str()).into()),
        What::Tries(name) => env.record(owner, Record::Tries, name),
        What::Age(name) => env.record(owner, Record::Age, name),
        What::Dpus => Operand::Absent,
    };
    (value != Operand::Absent).then_some(value)
}
