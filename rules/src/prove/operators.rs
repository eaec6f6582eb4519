//! Operators on terms, each as its entry in the table of operators says.

use std::sync::Arc;

use super::{
    logic::{Atom, Bit, Logic, NO, YES},
    term::{Filter, Term},
};
use crate::ir::{
    line::Compare,
    operators::{Encoding, Kind, Op},
    snapshot::FactType,
};

/// The value of an expression: a term for each of some cases, which exclude each other. If none holds and it is no
/// `error`, a fact that it needs is unknown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Value {
    pub(super) cases: Vec<(Bit, Term)>,
    pub(super) error: Bit,
}

/// The same for a condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Answer {
    pub(super) yes: Bit,
    pub(super) no: Bit,
    pub(super) error: Bit,
}

impl Answer {
    pub(super) fn of(holds: Bit) -> Self {
        Self { yes: holds, no: !holds, error: NO }
    }

    pub(super) fn negated(self) -> Self {
        Self { yes: self.no, no: self.yes, ..self }
    }
}

impl From<Term> for Value {
    fn from(term: Term) -> Self {
        Self { cases: vec![(YES, term)], error: NO }
    }
}

impl From<Answer> for Value {
    fn from(answer: Answer) -> Self {
        let cases = [(answer.yes, Term::Bool(true)), (answer.no, Term::Bool(false))];
        Self { cases: cases.into_iter().filter(|(holds, _)| *holds != NO).collect(), error: answer.error }
    }
}

impl Value {
    /// It has no case yet.
    pub(super) const NONE: Self = Self { cases: Vec::new(), error: NO };
}

impl Logic {
    /// Adds the cases of `other` where `holds` does.
    pub(super) fn add_cases(&self, value: &mut Value, holds: Bit, other: &Value) {
        for (case, term) in &other.cases {
            let case = self.and(holds, *case);
            self.spend(value.cases.len() as u64 / 8);
            match value.cases.iter_mut().find(|(_, known)| known == term) {
                Some((known, _)) => *known = self.or(*known, case),
                None if case == NO => {}
                None => value.cases.push((case, term.clone())),
            }
        }
        value.error = self.or(value.error, self.and(holds, other.error));
    }

    /// It has a value.
    pub(super) fn is_given(&self, value: &Value) -> Bit {
        self.any(value.cases.iter().map(|(holds, _)| *holds))
    }

    pub(super) fn answer(&self, value: &Value) -> Answer {
        let is = |wanted| {
            self.any(value.cases.iter().filter(|(_, term)| *term == Term::Bool(wanted)).map(|(holds, _)| *holds))
        };
        Answer { yes: is(true), no: is(false), error: value.error }
    }

    /// `||`: the first part that holds or fails decides, whatever is unknown before it.
    pub(super) fn either(&self, parts: impl IntoIterator<Item = Answer>) -> Answer {
        let mut all = Answer::of(NO);
        for part in parts {
            all = Answer {
                yes: self.or(all.yes, self.and(part.yes, !all.error)),
                no: self.and(all.no, part.no),
                error: self.or(all.error, self.and(part.error, !all.yes)),
            };
            if all.yes == YES {
                break;
            }
        }
        all
    }

    /// `&&`.
    pub(super) fn both(&self, parts: impl IntoIterator<Item = Answer>) -> Answer {
        self.either(parts.into_iter().map(Answer::negated)).negated()
    }

    /// An operator on values. The first that has none decides why the result has none.
    pub(super) fn apply(&self, op: Op, parts: &[Value]) -> Value {
        let (mut result, mut given, mut choices) = (Value::NONE, YES, vec![(YES, Vec::new())]);
        for part in parts {
            result.error = self.or(result.error, self.and(given, part.error));
            given = self.and(given, self.is_given(part));
            let longer = |(holds, terms): &(Bit, Vec<Term>)| {
                let cases = part
                    .cases
                    .iter()
                    .map(|(case, term)| (self.and(*holds, *case), [&terms[..], std::slice::from_ref(term)].concat()));
                cases.filter(|(holds, _)| *holds != NO).collect::<Vec<_>>()
            };
            choices = choices.iter().take_while(|_| self.spend(1)).flat_map(longer).collect();
        }
        let mut is_total = given == YES;
        for (holds, terms) in choices {
            let value = self.apply_to_terms(op, &terms);
            is_total &= value.error == NO;
            self.add_cases(&mut result, holds, &value);
        }
        // That a condition always has a value is then seen without the solver.
        match &result.cases[..] {
            [(_, only)] if is_total => only.clone().into(),
            [(holds, Term::Bool(value)), (_, Term::Bool(_))] if is_total => Answer::of(holds.is(*value)).into(),
            _ => result,
        }
    }

    fn apply_to_terms(&self, op: Op, terms: &[Term]) -> Value {
        let (entry, truth) = (op.entry(), |holds| Value::from(Answer::of(holds)));
        let whole = || Term::Apply(op, terms.into());
        match (entry.encoding, terms) {
            (Encoding::Last, [.., last]) | (Encoding::FirstKnown, [Term::Absent, last] | [last, _]) => {
                return last.clone().into();
            }
            (Encoding::Known, [term]) => return Term::Bool(*term != Term::Absent).into(),
            _ => {}
        }
        if let Some(constants) = terms.iter().map(Term::constant).collect::<Option<Vec<_>>>() {
            return (entry.apply)(&constants)
                .map_or(Value { error: YES, ..Value::NONE }, |result| Term::of_result(&result).into());
        }
        match (entry.encoding, terms) {
            (Encoding::Equal | Encoding::Order(Compare::Equal), [one, other]) => truth(self.equal(one, other)),
            (Encoding::Order(Compare::GreaterEqual), [one, other]) => truth(self.not_less(one, other)),
            (Encoding::Order(Compare::LessEqual), [one, other]) => truth(self.not_less(other, one)),
            (Encoding::Order(Compare::Less), [one, other]) => truth(!self.not_less(one, other)),
            (Encoding::Order(Compare::Greater), [one, other]) => truth(!self.not_less(other, one)),
            (Encoding::Member, [Term::TextList(words), text]) => {
                truth(self.any(words.iter().map(|word| self.is(text, word))))
            }
            (Encoding::Member, [Term::IntList(numbers), number]) => {
                truth(self.any(numbers.iter().map(|member| self.equal(number, &Term::Int(*member)))))
            }
            (Encoding::Member, [list, _]) if list.is_list() => {
                truth(self.and(self.has_members(list), self.atom(Atom::True(whole()))))
            }
            (Encoding::Empty, [list]) if list.is_list() => truth(!self.has_members(list)),
            (Encoding::Empty, [text]) => truth(self.is(text, &"".into())),
            (Encoding::Head, [list]) => {
                let some = self.has_members(list);
                let first = list.list().map_or_else(whole, |list| Term::Unknown(Filter::all_of(list).first()));
                Value { cases: vec![(some, first), (!some, Term::Absent)], error: NO }
            }
            (_, [list]) if op == Op::Length && list.is_list() => self.counted(length(list)),
            _ if entry.takes.iter().all(|(_, gives)| *gives == Kind::Bool) => truth(self.atom(Atom::True(whole()))),
            _ => {
                let error = if entry.can_fail { self.atom(Atom::Fails(whole())) } else { NO };
                Value { cases: vec![(!error, whole())], error }
            }
        }
    }

    fn has_members(&self, list: &Term) -> Bit {
        self.at_least(&length(list), 1)
    }

    /// Returns a count of members. Zero is a case of its own, so that every use of it says whether there is a member.
    pub(super) fn counted(&self, count: Term) -> Value {
        let some = self.at_least(&count, 1);
        Value { cases: vec![(some, count), (!some, Term::Int(0))], error: NO }
    }

    pub(super) fn at_least(&self, number: &Term, least: i64) -> Bit {
        match number.range() {
            (lowest, _) if lowest >= least => YES,
            (_, highest) if highest < least => NO,
            _ => self.atom(Atom::AtLeast(number.clone(), least)),
        }
    }

    fn not_less(&self, one: &Term, other: &Term) -> Bit {
        let atom = |one: &Term, other: &Term| {
            self.atom(Atom::True(Term::Apply(Op::GreaterEqual, [one.clone(), other.clone()].into())))
        };
        match (one, other) {
            (_, Term::Int(least)) => self.at_least(one, *least),
            (Term::Int(most), _) => most.checked_add(1).map_or(YES, |above| !self.at_least(other, above)),
            _ if one == other => YES,
            _ if one < other => atom(one, other),
            // One of two numbers is not less than the other.
            _ => self.or(atom(one, other), !atom(other, one)),
        }
    }

    /// A text that is not constant is this one.
    pub(super) fn is(&self, term: &Term, text: &Arc<str>) -> Bit {
        let is_no_word = matches!(term, Term::Unknown(unknown) if matches!(unknown.kind(), FactType::Word(words) if !words.contains(&&**text)));
        if is_no_word { NO } else { self.atom(Atom::Is(term.clone(), Arc::clone(text))) }
    }

    pub(super) fn equal(&self, one: &Term, other: &Term) -> Bit {
        match (one.min(other), one.max(other)) {
            (Term::Absent, _) => NO,
            (number @ Term::Int(_), term) => self.and(self.not_less(term, number), self.not_less(number, term)),
            (Term::Text(one), Term::Text(other)) => YES.is(one == other),
            (Term::Text(text), term) => self.is(term, text),
            (one, other) if one == other => YES,
            (one, other) => self.atom(Atom::True(Term::Apply(Op::Equal, [one.clone(), other.clone()].into()))),
        }
    }
}

fn length(list: &Term) -> Term {
    match list.list() {
        Some(list) => Term::Unknown(Filter::all_of(list).count()),
        None => Term::Apply(Op::Length, [list.clone()].into()),
    }
}
