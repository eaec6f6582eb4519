//! Formulas about a host, as one graph of conjunctions and negations in which equal parts are shared.

use std::{
    cell::{Cell, RefCell},
    collections::HashMap,
    sync::Arc,
    thread,
};

pub(super) use super::bit::{Bit, NO, YES};
use super::term::{DpuNumber, OWN_DPUS, Slot, Term, Unknown};
use crate::ir::limits;

/// A statement without parts.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Atom {
    True(Term),
    AtLeast(Term, i64),
    Is(Term, Arc<str>),
    /// Its operator overflows or divides by zero.
    Fails(Term),
    /// It is neither absent nor unreported.
    Known(Unknown),
    /// A report is stored there.
    Stored(Slot),
    /// That has an alert with this probe, if given, and this classification, if given.
    Alert(Slot, Option<Arc<str>>, Option<Arc<str>>),
    /// The host has more DPUs than this, if it has so many.
    MoreDpus(DpuNumber),
    /// A DPU beyond the host's own two satisfies the formula, in which it has this number.
    Further(DpuNumber, Bit),
    /// A DPU for which the first holds comes before those for which the second does.
    Before(Bit, Bit),
    /// The DPU that is decided is the least advanced.
    Leads,
}

impl Atom {
    /// Returns the term that the statement is about, if it is about one.
    pub(super) fn term(&self) -> Option<&Term> {
        match self {
            Self::True(term) | Self::AtLeast(term, _) | Self::Is(term, _) | Self::Fails(term) => Some(term),
            _ => None,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Node {
    False,
    Atom(Atom),
    And(Bit, Bit),
}

/// The formulas of one question, and the work that is left for it.
pub(super) struct Logic {
    nodes: RefCell<Vec<Node>>,
    known: RefCell<HashMap<Node, Bit, ahash::RandomState>>,
    steps_left: Cell<u64>,
}

impl Logic {
    /// Asks a question on a thread whose stack is deep enough; `None` if there is none, or the question takes more than
    /// `steps`. Nothing else limits it, so the answer is the same on every machine.
    pub(super) fn ask<T: Send>(steps: u64, question: impl FnOnce(&Self) -> T + Send) -> Option<T> {
        let work = move || {
            let logic = Self { nodes: vec![Node::False].into(), known: RefCell::default(), steps_left: steps.into() };
            let answer = question(&logic);
            (!logic.is_spent()).then_some(answer)
        };
        let thread = thread::Builder::new().stack_size(limits::LOADING_STACK).name("proof".to_owned());
        thread::scope(|scope| thread.spawn_scoped(scope, work).ok()?.join().ok()?)
    }

    /// Counts work. Once none is left, formulas are wrong, and the question has no answer.
    pub(super) fn spend(&self, steps: u64) -> bool {
        self.steps_left.set(self.steps_left.get().saturating_sub(steps));
        !self.is_spent()
    }

    pub(super) fn is_spent(&self) -> bool {
        self.steps_left.get() == 0
    }

    pub(super) fn node(&self, bit: Bit) -> Node {
        self.nodes.borrow().get(bit.0 as usize / 2).cloned().unwrap_or(Node::False)
    }

    fn bit(&self, node: Node) -> Bit {
        if !self.spend(1) {
            return NO;
        }
        *self.known.borrow_mut().entry(node).or_insert_with_key(|node| {
            // A new node takes memory, too.
            self.spend(15);
            let mut nodes = self.nodes.borrow_mut();
            nodes.push(node.clone());
            Bit(u32::try_from(2 * (nodes.len() - 1)).unwrap_or_default())
        })
    }

    pub(super) fn atom(&self, atom: Atom) -> Bit {
        self.bit(Node::Atom(atom))
    }

    pub(super) fn and(&self, one: Bit, other: Bit) -> Bit {
        match (one.min(other), one.max(other)) {
            (NO, _) => NO,
            (low, high) if low == YES || low == high => high,
            (low, high) if low == !high => NO,
            (low, high) => self.bit(Node::And(low, high)),
        }
    }

    pub(super) fn or(&self, one: Bit, other: Bit) -> Bit {
        !self.and(!one, !other)
    }

    pub(super) fn all(&self, bits: impl IntoIterator<Item = Bit>) -> Bit {
        bits.into_iter().fold(YES, |all, bit| self.and(all, bit))
    }

    pub(super) fn any(&self, bits: impl IntoIterator<Item = Bit>) -> Bit {
        bits.into_iter().fold(NO, |any, bit| self.or(any, bit))
    }

    /// The host has the DPU with this number; for [`OWN_DPUS`], any further one.
    pub(super) fn has_dpu(&self, dpu: DpuNumber) -> Bit {
        self.all((0..=dpu).map(|count| self.atom(Atom::MoreDpus(count))))
    }

    /// A further DPU satisfies a formula, in which it has the number `dpu`.
    pub(super) fn further(&self, dpu: DpuNumber, formula: Bit) -> Bit {
        let some = if formula.plain() == NO { formula } else { self.atom(Atom::Further(dpu, formula)) };
        self.and(self.has_dpu(OWN_DPUS), some)
    }

    /// A formula about the DPU `to` in place of `from`.
    pub(super) fn renamed(&self, bit: Bit, from: DpuNumber, to: DpuNumber, done: &mut HashMap<Bit, Bit>) -> Bit {
        let (plain, rename) = (bit.plain(), |dpu| if dpu == from { to } else { dpu });
        if let Some(known) = done.get(&plain) {
            return known.is(!bit.is_negated());
        }
        let slot = |slot: Slot| Slot { dpu: slot.dpu.map(rename), ..slot };
        let mut again = |part| self.renamed(part, from, to, done);
        let new = match self.node(plain) {
            Node::False => NO,
            Node::And(one, other) => self.and(again(one), again(other)),
            Node::Atom(atom) => self.atom(match atom {
                Atom::True(term) => Atom::True(term.renamed(&rename)),
                Atom::AtLeast(term, least) => Atom::AtLeast(term.renamed(&rename), least),
                Atom::Is(term, text) => Atom::Is(term.renamed(&rename), text),
                Atom::Fails(term) => Atom::Fails(term.renamed(&rename)),
                Atom::Known(unknown) => Atom::Known(Unknown { dpu: unknown.dpu.map(rename), ..unknown }),
                Atom::Stored(at) => Atom::Stored(slot(at)),
                Atom::Alert(at, probe, class) => Atom::Alert(slot(at), probe, class),
                Atom::Further(own, formula) if own != from => Atom::Further(own, again(formula)),
                Atom::Before(one, other) => Atom::Before(again(one), again(other)),
                same @ (Atom::Further(..) | Atom::MoreDpus(_) | Atom::Leads) => same,
            }),
        };
        done.insert(plain, new);
        new.is(!bit.is_negated())
    }
}
