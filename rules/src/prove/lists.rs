//! Lists of text, of any length.
//!
//! `any`, `all`, `count` and `len` all ask how many members pass a [`Filter`]. That number is an unknown, and so is the
//! first member that passes. One law ties the questions about a list together: if a known member satisfies a filter's
//! condition, the filter is not empty. The law holds for every real list, so a proof may use as much of it as it likes.

use std::collections::{BTreeMap, HashMap};

use super::{
    logic::{Atom, Bit, Logic, NO, Node, YES},
    term::{Filter, Named, Term, Unknown, What},
};
use crate::ir::operators::Op;

/// How often the law is applied. A condition can ask about another list, which takes a second round.
pub(super) const ROUNDS: usize = 2;

/// The question whether a list has a certain member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Question {
    pub(super) list: Named,
    /// The list has such a member.
    pub(super) holds: Bit,
    /// The member, if the list has it.
    pub(super) member: Term,
    /// This is `None` if the question is `member in list`.
    pub(super) filter: Option<Filter>,
}

impl Question {
    /// Returns the question that a statement answers, if it is about a list.
    pub(super) fn of(logic: &Logic, atom: &Atom) -> Option<Self> {
        match atom {
            Atom::AtLeast(Term::Unknown(Unknown { what: What::Count(filter), .. }), 1) => Some(Self {
                list: filter.list,
                holds: logic.has_some(*filter),
                member: Term::Unknown(filter.first()),
                filter: Some(*filter),
            }),
            Atom::True(Term::Apply(Op::Contains, parts)) => {
                let [list, member] = &**parts else { return None };
                let list = list.list()?;
                Some(Self { list, holds: logic.atom(atom.clone()), member: member.clone(), filter: None })
            }
            _ => None,
        }
    }

    /// Returns the formula that says that a text is such a member as the question asks for.
    pub(super) fn accepts(&self, logic: &Logic, text: &Term) -> Bit {
        match self.filter {
            Some(filter) => logic.with_item(filter.condition, text, &mut HashMap::new()),
            None => logic.equal(&self.member, text),
        }
    }

    /// True for `"text" in list` and `list.is_empty()`. Such questions need no law among each other.
    fn is_plain(&self) -> bool {
        self.member.constant().is_some() || self.filter.is_some_and(|filter| filter.condition == YES)
    }
}

/// The questions about lists that a solver has met.
#[derive(Default)]
pub(super) struct Questions {
    related: BTreeMap<Named, Vec<Question>>,
    new: Vec<Question>,
    new_laws: Vec<Bit>,
}

impl Questions {
    /// Takes note of a statement that is new to the solver.
    pub(super) fn meet(&mut self, logic: &Logic, atom: &Atom) {
        self.new.extend(Question::of(logic, atom));
        match atom {
            Atom::AtLeast(Term::Unknown(Unknown { what: What::Count(filter), .. }), least) => {
                let length = Term::Unknown(Filter::all_of(filter.list).count());
                self.new_laws.push(logic.or(!logic.atom(atom.clone()), logic.at_least(&length, *least)));
            }
            Atom::Is(Term::Unknown(Unknown { what: What::First(filter), .. }), text) if filter.condition == YES => {
                let is_first = logic.and(logic.has_some(*filter), logic.atom(atom.clone()));
                let parts = [Term::Unknown(filter.list.unknown()), Term::Text(text.clone())];
                let is_member = logic.atom(Atom::True(Term::Apply(Op::Contains, parts.into())));
                self.new_laws.push(logic.or(!is_first, is_member));
            }
            _ => {}
        }
    }

    /// Returns formulas that hold for every host, and relate the new questions to all others.
    pub(super) fn take_laws(&mut self, logic: &Logic) -> Vec<Bit> {
        let mut laws = std::mem::take(&mut self.new_laws);
        let law = |known: &Question, asked: &Question| {
            logic.any([!known.holds, !asked.accepts(logic, &known.member), asked.holds])
        };
        for question in self.new.drain(..) {
            laws.push(logic.or(!question.holds, question.accepts(logic, &question.member)));
            let others = self.related.entry(question.list).or_default();
            for other in others.iter().filter(|other| !(other.is_plain() && question.is_plain())) {
                laws.push(law(other, &question));
                laws.push(law(&question, other));
            }
            others.push(question);
        }
        laws
    }

    /// Drops the questions that the laws themselves have raised, which could go on for ever.
    pub(super) fn drop_new(&mut self) {
        self.new.clear();
    }
}

impl Logic {
    /// Returns the formula that says that some member passes a filter.
    pub(super) fn has_some(&self, filter: Filter) -> Bit {
        if filter.condition == NO { NO } else { self.at_least(&Term::Unknown(filter.count()), 1) }
    }

    /// Returns a filter's condition for one text.
    fn with_item(&self, condition: Bit, text: &Term, done: &mut HashMap<Bit, Bit>) -> Bit {
        let plain = condition.plain();
        if let Some(known) = done.get(&plain) {
            return known.is(!condition.is_negated());
        }
        let new = match self.node(plain) {
            Node::And(one, other) => self.and(self.with_item(one, text, done), self.with_item(other, text, done)),
            Node::Atom(Atom::True(term)) => self.is_true(term.with_item(text)),
            Node::Atom(Atom::AtLeast(term, least)) => self.at_least(&term.with_item(text), least),
            Node::Atom(Atom::Is(term, word)) => self.equal(&term.with_item(text), &Term::Text(word)),
            Node::Atom(Atom::Fails(term)) => self.atom(Atom::Fails(term.with_item(text))),
            // The encoder makes no filter in which another kind of statement has the item.
            Node::Atom(_) | Node::False => plain,
        };
        done.insert(plain, new);
        new.is(!condition.is_negated())
    }

    fn is_true(&self, term: Term) -> Bit {
        if let Term::Apply(Op::Equal, parts) = &term
            && let [one, other] = &**parts
        {
            return self.equal(one, other);
        }
        match term {
            Term::Bool(value) => YES.is(value),
            term => self.atom(Atom::True(term)),
        }
    }
}
