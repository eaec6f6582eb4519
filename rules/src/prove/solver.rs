//! Whether formulas can hold together, by a SAT solver that also knows how statements about one term exclude each other.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    ops::Bound::{Excluded, Unbounded},
    sync::Arc,
};

use batsat::{Callbacks, Lit, SolverInterface as _, SolverOpts, lbool};

use super::{
    lists::{Questions, ROUNDS},
    logic::{Atom, Bit, Logic, Node},
    term::{DpuNumber, OWN_DPUS, Term, Unknown},
    texts::PartTest,
};
use crate::ir::{operand::Operand, snapshot::FactType};

/// With more statements about further DPUs, they are not compared.
const MAX_FURTHER: usize = 48;
/// The first number of a DPU that stands for one that such a statement speaks of.
const FIRST_WITNESS: DpuNumber = 100;

struct Budget<'a>(&'a Logic);

impl Callbacks for Budget<'_> {
    /// The solver asks before each decision.
    fn stop(&self) -> bool {
        !self.0.spend(1)
    }
}

/// The statements about one term.
#[derive(Default)]
struct About {
    bounds: BTreeMap<i64, Lit>,
    texts: Vec<(Arc<str>, Lit)>,
    /// Conditions that depend on nothing else.
    tests: Vec<(Term, Lit)>,
}

/// A solver that keeps what it has learnt.
pub(super) struct Solver<'a> {
    logic: &'a Logic,
    sat: batsat::Solver<Budget<'a>>,
    literals: HashMap<Bit, Lit, ahash::RandomState>,
    about: HashMap<Term, About, ahash::RandomState>,
    lists: Questions,
}

impl<'a> Solver<'a> {
    pub(super) fn new(logic: &'a Logic) -> Self {
        let sat = batsat::Solver::new(SolverOpts::default(), Budget(logic));
        Self { logic, sat, literals: HashMap::default(), about: HashMap::default(), lists: Questions::default() }
    }

    /// False if no host satisfies all of them, or no work is left.
    pub(super) fn may_hold(&mut self, bits: &[Bit]) -> bool {
        let assumed: Vec<Lit> = bits.iter().map(|bit| self.literal(*bit)).collect();
        self.add_laws_of_lists();
        self.logic.spend(10) && self.sat.solve_limited(&assumed) == lbool::TRUE
    }

    /// [`Self::may_hold`], where the statements about further DPUs have to fit each other: each that holds has a DPU,
    /// which satisfies none of those that do not.
    pub(super) fn may_hold_with_any_dpus(&mut self, bits: &[Bit]) -> bool {
        if !self.may_hold(bits) {
            return false;
        }
        // Most formulas need no further DPU, which spares the large formula below.
        if self.may_hold(&[bits, &[!self.logic.has_dpu(OWN_DPUS)]].concat()) {
            return true;
        }
        let (logic, mut further, mut seen, mut open) = (self.logic, Vec::new(), HashSet::new(), bits.to_vec());
        while let Some(bit) = open.pop().map(Bit::plain) {
            match logic.node(bit) {
                Node::And(one, other) if seen.insert(bit) => open.extend([one, other]),
                Node::Atom(Atom::Further(dpu, formula)) if seen.insert(bit) => further.push((bit, dpu, formula)),
                _ => {}
            }
        }
        if further.len() > MAX_FURTHER {
            return true;
        }
        let mut all = bits.to_vec();
        for (witness, (holds, ..)) in (FIRST_WITNESS..).zip(&further) {
            let fits = further.iter().map(|(other, dpu, formula)| {
                let of_witness = logic.renamed(*formula, *dpu, witness, &mut HashMap::new());
                if other == holds { of_witness } else { logic.or(*other, !of_witness) }
            });
            all.push(logic.or(!*holds, logic.all(fits)));
        }
        self.may_hold(&all)
    }

    /// After [`Self::may_hold`]: statements with their values that are enough for the formulas to hold.
    pub(super) fn reasons(&self, bits: &[Bit]) -> Vec<(Bit, Atom)> {
        let holds = |bit: Bit| {
            self.literals
                .get(&bit.plain())
                .is_some_and(|lit| (self.sat.value_lit(*lit) == lbool::TRUE) != bit.is_negated())
        };
        let (mut reasons, mut seen, mut open) = (Vec::new(), HashSet::new(), bits.to_vec());
        while let Some(bit) = open.pop() {
            match self.logic.node(bit) {
                _ if !seen.insert(bit) => {}
                Node::Atom(atom) => reasons.push((bit, atom)),
                Node::And(one, other) if !bit.is_negated() => open.extend([one, other]),
                Node::And(one, other) => open.push(if seen.contains(&!other) || holds(one) { !other } else { !one }),
                Node::False => {}
            }
        }
        reasons
    }

    fn add_laws_of_lists(&mut self) {
        for _ in 0..ROUNDS {
            for law in self.lists.take_laws(self.logic) {
                let holds = self.literal(law);
                self.clause(&[holds]);
            }
        }
        self.lists.drop_new();
    }

    fn clause(&mut self, literals: &[Lit]) {
        self.sat.add_clause_reuse(&mut literals.to_vec());
    }

    fn literal(&mut self, bit: Bit) -> Lit {
        let own = match self.literals.get(&bit.plain()) {
            Some(known) => *known,
            None => self.define(bit.plain()),
        };
        if bit.is_negated() { !own } else { own }
    }

    fn define(&mut self, bit: Bit) -> Lit {
        let node = self.logic.node(bit);
        // A conjunction follows from its parts.
        let own = Lit::new(self.sat.new_var(lbool::UNDEF, matches!(node, Node::Atom(_))), true);
        self.literals.insert(bit, own);
        self.logic.spend(10);
        match node {
            Node::False => self.clause(&[!own]),
            Node::And(one, other) => {
                let (one, other) = (self.literal(one), self.literal(other));
                [&[!own, one][..], &[!own, other], &[own, !one, !other]]
                    .into_iter()
                    .for_each(|clause| self.clause(clause));
            }
            Node::Atom(atom) => self.relate(atom, own),
        }
        own
    }

    /// Adds how a new statement relates to the others about its term.
    fn relate(&mut self, atom: Atom, own: Lit) {
        self.lists.meet(self.logic, &atom);
        let mut clauses: Vec<[Lit; 2]> = Vec::new();
        let follows = |test: &Term, text: &str, is: Lit, holds: Lit| {
            let value = test.value(&|_| Some(Operand::Text(text.to_owned().into())))?.ok()?;
            Some([!is, if value == true { holds } else { !holds }])
        };
        match atom {
            Atom::AtLeast(term, least) => {
                let bounds = &mut self.about.entry(term).or_default().bounds;
                clauses.extend(bounds.range(..least).next_back().map(|(_, lower)| [!own, *lower]));
                clauses.extend(bounds.range((Excluded(least), Unbounded)).next().map(|(_, higher)| [!*higher, own]));
                bounds.insert(least, own);
            }
            Atom::Is(term, text) => {
                let about = self.about.entry(term.clone()).or_default();
                clauses.extend(about.texts.iter().map(|(_, other)| [!own, !*other]));
                clauses.extend(about.tests.iter().filter_map(|(test, holds)| follows(test, &text, own, *holds)));
                about.texts.push((text, own));
                if about.texts.len() == 1 {
                    self.add_words(&term);
                }
            }
            Atom::True(test) => {
                let Some(term) = only_text(&test).cloned().map(Term::Unknown) else { return };
                let about = self.about.entry(term.clone()).or_default();
                clauses.extend(about.texts.iter().filter_map(|(text, is)| follows(&test, text, *is, own)));
                clauses.extend(among_parts(&test, own, &about.tests));
                about.tests.push((test, own));
                self.add_words(&term);
            }
            _ => {}
        }
        self.logic.spend(clauses.len() as u64);
        clauses.iter().for_each(|clause| self.clause(clause));
    }

    /// An enumeration is one of its words.
    fn add_words(&mut self, term: &Term) {
        let Term::Unknown(unknown) = term else { return };
        let FactType::Word(words) = unknown.kind() else { return };
        let logic = self.logic;
        let words: Vec<_> =
            words.iter().map(|word| self.literal(logic.atom(Atom::Is(term.clone(), (*word).into())))).collect();
        self.clause(&words);
    }
}

/// Returns how a test for a part of a text implies or excludes the other tests of that text.
fn among_parts(test: &Term, own: Lit, others: &[(Term, Lit)]) -> Vec<[Lit; 2]> {
    let mut clauses = Vec::new();
    let Some(test) = PartTest::of(test) else { return clauses };
    for (other, holds) in others {
        let Some(other) = PartTest::of(other) else { continue };
        if test.implies(&other) {
            clauses.push([!own, *holds]);
        } else if other.implies(&test) {
            clauses.push([!*holds, own]);
        } else if test.excludes(&other) {
            clauses.push([!own, !*holds]);
        }
    }
    clauses
}

/// The one unknown of a term, if that is a text.
fn only_text(term: &Term) -> Option<&Unknown> {
    let mut open = Vec::new();
    term.leaves(&mut |leaf| open.extend(leaf.constant().is_none().then_some(leaf)));
    open.dedup();
    match open[..] {
        [Term::Unknown(unknown)] if matches!(unknown.kind(), FactType::Text | FactType::Word(_)) => Some(unknown),
        _ => None,
    }
}
