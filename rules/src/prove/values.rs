//! Chooses values for the unknowns of an example host, so that it meets the statements of a solution.

use std::collections::{BTreeMap, BTreeSet};

use serde_yaml::Value as Yaml;
use types::ConfigVersion;

use super::{
    logic::{Atom, Bit},
    term::{Term, Unknown, What},
    texts::{PartTest, passing},
};
use crate::{
    eval::env::Env,
    ir::{
        expr::{Owner, Record},
        health::Reports,
        operand::Operand,
        snapshot::{FactType, Snapshot, Value},
    },
};

/// The text that stands where any will do.
const ANY_TEXT: &str = "x";
/// The longest text that is made up for the sake of its length.
const MAX_LETTERS: usize = 256;

/// A statement, and whether it has to hold.
pub(super) type Reason = (Bit, Atom);

/// A value that an unknown is given.
#[derive(Clone)]
pub(super) enum Given {
    Bool(bool),
    Int(i64),
    Text(String),
    Version(ConfigVersion),
    Texts(Vec<String>),
}

impl Given {
    pub(super) fn operand(&self) -> Operand<'_> {
        match self {
            Self::Bool(value) => Operand::Bool(*value),
            Self::Int(value) => Operand::Int(*value),
            Self::Text(text) => Operand::Text(text.as_str().into()),
            Self::Version(version) => Operand::Version(*version),
            Self::Texts(texts) => Operand::Texts(texts),
        }
    }

    pub(super) fn yaml(&self) -> Yaml {
        match self {
            Self::Bool(value) => (*value).into(),
            Self::Int(value) => (*value).into(),
            Self::Text(text) => text.as_str().into(),
            Self::Version(version) => version.to_string().into(),
            Self::Texts(texts) => texts.clone().into(),
        }
    }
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

/// Returns the unknowns that a statement is about.
pub(super) fn unknowns(atom: &Atom) -> Vec<Unknown> {
    let unknown = |term| if let Term::Unknown(unknown) = term { Some(unknown) } else { None };
    terms(atom).into_iter().filter_map(unknown).collect()
}

/// Gives each unknown of a reason that the host does not meet the value with which it meets most.
pub(super) fn choose(reasons: &[Reason], host: &Snapshot, given: &mut BTreeMap<Unknown, Given>) {
    let mut about = BTreeMap::<Unknown, Vec<Reason>>::new();
    for reason in reasons {
        for unknown in unknowns(&reason.1) {
            about.entry(unknown).or_default().push(reason.clone());
        }
    }
    for (unknown, own) in &about {
        let mut least = cost(own, host, given);
        if least == 0 {
            continue;
        }
        let mut best = given.get(unknown).cloned();
        for value in candidates(unknown, own, host, given) {
            given.insert(unknown.clone(), value.clone());
            let count = cost(own, host, given);
            if count < least {
                least = count;
                best = Some(value);
            }
            if least == 0 {
                break;
            }
        }
        given.remove(unknown);
        given.extend(best.map(|best| (unknown.clone(), best)));
    }
}

/// Weighs the unmet reasons. One with a single unknown outweighs all others, which another unknown may yet meet.
fn cost(reasons: &[Reason], host: &Snapshot, given: &BTreeMap<Unknown, Given>) -> usize {
    let weight = |(_, atom): &Reason| if unknowns(atom).len() == 1 { reasons.len() } else { 1 };
    unmet(reasons, host, given).map(weight).sum()
}

/// The values that are worth trying: near the constants and the other unknowns of its reasons.
pub(super) fn candidates(
    unknown: &Unknown,
    reasons: &[Reason],
    host: &Snapshot,
    given: &BTreeMap<Unknown, Given>,
) -> Vec<Given> {
    let mut near: Vec<Term> = reasons.iter().flat_map(|(_, atom)| terms(atom)).collect();
    for (_, atom) in reasons {
        if let Some(Term::Apply(_, sides)) = atom.term() {
            near.extend(sides.iter().cloned());
        }
    }
    let operands = near.iter().filter_map(|term| term.value(&|unknown| value_of(unknown, host, given))?.ok());
    let mut numbers = BTreeSet::from([0]);
    let mut texts = BTreeSet::new();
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
        FactType::Text => text_candidates(reasons, &texts, &numbers).into_iter().map(Given::Text).collect(),
        // This makes a list known. It gets its members afterwards.
        FactType::Texts => vec![Given::Texts(Vec::new())],
        FactType::Int | FactType::Seconds | FactType::Age => {
            let results = numbers.iter().flat_map(|one| {
                numbers.iter().take(12).flat_map(|other| {
                    [one.saturating_add(*other), one.saturating_sub(*other), one.saturating_mul(*other)]
                })
            });
            let mut all: Vec<i64> =
                results.flat_map(|result| [result, result.saturating_add(1), result.saturating_sub(1)]).collect();
            let (lowest, highest) = Term::Unknown(unknown.clone()).range();
            all.retain(|number| (lowest..=highest).contains(number));
            all.sort_by_key(|number| (*number < 0, number.unsigned_abs()));
            all.dedup();
            all.into_iter().map(Given::Int).collect()
        }
    }
}

/// Returns the texts that are worth trying, the plainest first. `texts` and `numbers` are those of the reasons.
fn text_candidates(reasons: &[Reason], texts: &BTreeSet<String>, numbers: &BTreeSet<i64>) -> Vec<String> {
    let holding = reasons.iter().filter(|(bit, _)| !bit.is_negated());
    let tests: Vec<_> = holding.filter_map(|(_, atom)| PartTest::of(atom.term()?)).collect();
    let mut all = Vec::from_iter(texts.iter().cloned());
    all.extend(["other", ""].map(str::to_owned));
    all.extend(["", ANY_TEXT, "-"].map(|filler| passing(&tests, filler)));
    for text in texts {
        all.push(format!("{text}1"));
        all.push(text.to_uppercase());
        // The unknown may be joined to a constant, as in `"owner=" + h.instance.tenant`.
        all.extend(texts.iter().filter_map(|start| text.strip_prefix(start.as_str())).map(str::to_owned));
    }
    let lengths = numbers.iter().filter_map(|number| usize::try_from(*number).ok());
    all.extend(lengths.filter(|length| *length <= MAX_LETTERS).map(|length| passing(&tests, &ANY_TEXT.repeat(length))));
    all
}

/// The reasons about values that do not hold. One about an absent value does not count.
pub(super) fn unmet<'a>(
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

pub(super) fn value_of<'a>(
    unknown: &Unknown,
    host: &'a Snapshot,
    given: &'a BTreeMap<Unknown, Given>,
) -> Option<Operand<'a>> {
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
        What::Count(_) => Operand::Int(0),
        What::First(_) => Operand::Text(ANY_TEXT.into()),
        What::Dpus | What::Item => Operand::Absent,
    };
    (value != Operand::Absent).then_some(value)
}
