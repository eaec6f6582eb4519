//! The unknowns of a host, and terms over them.

use std::{
    cmp::Ordering,
    hash::{Hash, Hasher},
    rc::Rc,
    sync::Arc,
};

use super::bit::{Bit, YES};
use crate::ir::{
    expr::DEPTH,
    health::StoredSource,
    operand::Operand,
    operators::Op,
    snapshot::{Fact, FactType, Site},
};

/// A DPU of a formula: 0 and 1 are the host's own, and stand for any two. Higher numbers stand for further ones.
pub(super) type DpuNumber = u16;
/// The DPU at each depth of a guard.
pub(super) type Bound = [DpuNumber; DEPTH];

/// The DPUs that an example can have.
pub(super) const OWN_DPUS: DpuNumber = 2;
/// No DPU is bound.
pub(super) const UNBOUND: Bound = [99; DEPTH];

/// A fact, told apart by its name.
#[derive(Debug, Clone, Copy)]
pub(super) struct Named(pub(super) &'static Fact);

impl Named {
    /// Returns the unknown for this fact of the host.
    pub(super) fn unknown(self) -> Unknown {
        Unknown { dpu: None, what: What::Fact(self) }
    }
}

impl PartialEq for Named {
    fn eq(&self, other: &Self) -> bool {
        self.0.id == other.0.id
    }
}

impl Eq for Named {}

impl PartialOrd for Named {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Named {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.id.cmp(&other.0.id)
    }
}

impl Hash for Named {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.id.hash(state);
    }
}

/// The members of one of the host's lists that satisfy a condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Filter {
    pub(super) list: Named,
    /// A formula about [`ITEM`] and the host, but about no particular DPU.
    pub(super) condition: Bit,
}

impl Filter {
    pub(super) fn all_of(list: Named) -> Self {
        Self { list, condition: YES }
    }

    pub(super) fn count(self) -> Unknown {
        Unknown { dpu: None, what: What::Count(self) }
    }

    pub(super) fn first(self) -> Unknown {
        Unknown { dpu: None, what: What::First(self) }
    }
}

/// The member that a filter's condition speaks of.
pub(super) const ITEM: Term = Term::Unknown(Unknown { dpu: None, what: What::Item });

/// The kinds of expressions of which the formulas know nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Unmodelled {
    /// A question to a list that is no [`Filter`].
    List,
    /// The number of a report's alerts.
    Alerts,
    /// A count among more DPUs than [`OWN_DPUS`].
    Dpus,
}

/// What an unknown is.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum What {
    Fact(Named),
    Counter(Arc<str>),
    Note(Arc<str>),
    /// Of an action: one of [`STATUSES`].
    Status(Arc<str>),
    Tries(Arc<str>),
    Age(Arc<str>),
    /// How many DPUs there are, if more than [`OWN_DPUS`].
    Dpus,
    /// How many members pass a filter.
    Count(Filter),
    /// The first member that passes a filter, or any text if none does.
    First(Filter),
    /// See [`ITEM`].
    Item,
}

/// The first is that of an action that was not tried.
pub(super) const STATUSES: &[&str] = &["", "done", "failed", "running"];

/// An unknown of the host, or of a DPU.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Unknown {
    pub(super) dpu: Option<DpuNumber>,
    pub(super) what: What,
}

impl Unknown {
    pub(super) fn kind(&self) -> FactType {
        match &self.what {
            What::Fact(fact) => fact.0.kind,
            What::Note(_) | What::First(_) | What::Item => FactType::Text,
            What::Status(_) => FactType::Word(STATUSES),
            What::Counter(_) | What::Tries(_) | What::Age(_) | What::Dpus | What::Count(_) => FactType::Age,
        }
    }
}

/// Where health reports are stored. `source` stands for all sources that no pattern tells from it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Slot {
    pub(super) dpu: Option<DpuNumber>,
    pub(super) place: StoredSource,
    pub(super) source: Option<Arc<str>>,
}

/// A value. Only a constant can be absent.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Term {
    Absent,
    Bool(bool),
    Int(i64),
    Text(Arc<str>),
    TextList(Arc<[Arc<str>]>),
    IntList(Arc<[i64]>),
    Unknown(Unknown),
    Apply(Op, Rc<[Term]>),
    /// Some function of the host and these DPUs, which its text names.
    Opaque(Rc<str>, Bound, Unmodelled),
}

impl Term {
    pub(super) fn constant(&self) -> Option<Operand<'_>> {
        Some(match self {
            Self::Absent => Operand::Absent,
            Self::Bool(value) => Operand::Bool(*value),
            Self::Int(value) => Operand::Int(*value),
            Self::Text(text) => Operand::Text((&**text).into()),
            Self::TextList(words) => Operand::TextList(words),
            Self::IntList(numbers) => Operand::IntList(numbers),
            Self::Unknown(_) | Self::Apply(..) | Self::Opaque(..) => return None,
        })
    }

    /// The result of an operator, which is never a list.
    pub(super) fn of_result(result: &Operand<'_>) -> Self {
        match result {
            Operand::Bool(value) => Self::Bool(*value),
            Operand::Int(value) => Self::Int(*value),
            Operand::Text(text) => Self::Text(text.as_ref().into()),
            _ => Self::Absent,
        }
    }

    /// The least and the greatest value of a number.
    pub(super) fn range(&self) -> (i64, i64) {
        match self {
            Self::Int(value) => (*value, *value),
            Self::Unknown(Unknown { what: What::Dpus, .. }) => (i64::from(OWN_DPUS) + 1, i64::MAX),
            Self::Unknown(Unknown { what: What::Fact(fact), .. }) if fact.0.id == Site::local_time => (0, 86_399),
            Self::Unknown(unknown) if unknown.kind() == FactType::Age => (0, i64::MAX),
            Self::Apply(Op::Length, _) => (0, i64::MAX),
            _ => (i64::MIN, i64::MAX),
        }
    }

    pub(super) fn is_list(&self) -> bool {
        matches!(self, Self::Unknown(unknown) if unknown.kind() == FactType::Texts)
    }

    /// Returns the fact, if the term is a list of the host.
    pub(super) fn list(&self) -> Option<Named> {
        match self {
            Self::Unknown(Unknown { dpu: None, what: What::Fact(fact) }) if self.is_list() => Some(*fact),
            _ => None,
        }
    }

    /// Returns the term with a text in place of [`ITEM`]. What becomes constant is computed.
    pub(super) fn with_item(&self, text: &Self) -> Self {
        match self {
            Self::Apply(op, parts) => {
                let term = Self::Apply(*op, parts.iter().map(|part| part.with_item(text)).collect());
                let constant = term.value(&|_| None).and_then(Result::ok).map(|value| Self::of_result(&value));
                constant.unwrap_or(term)
            }
            item if *item == ITEM => text.clone(),
            other => other.clone(),
        }
    }

    /// Visits the terms without parts in it.
    pub(super) fn leaves<'a>(&'a self, visit: &mut impl FnMut(&'a Self)) {
        match self {
            Self::Apply(_, parts) => parts.iter().for_each(|part| part.leaves(visit)),
            leaf => visit(leaf),
        }
    }

    /// Its value, by the real operators; `None` if an unknown has none. The error is that of an operator.
    pub(super) fn value<'a>(
        &'a self,
        of: &impl Fn(&Unknown) -> Option<Operand<'a>>,
    ) -> Option<Result<Operand<'a>, ()>> {
        match self {
            Self::Unknown(unknown) => of(unknown).map(Ok),
            Self::Apply(op, parts) => {
                let parts: Vec<_> = parts.iter().map(|part| part.value(of)?.ok()).collect::<Option<_>>()?;
                Some((op.entry().apply)(&parts).map_err(drop))
            }
            other => other.constant().map(Ok),
        }
    }

    /// The same about another DPU.
    pub(super) fn renamed(&self, rename: &impl Fn(DpuNumber) -> DpuNumber) -> Self {
        match self {
            Self::Unknown(unknown) => Self::Unknown(Unknown { dpu: unknown.dpu.map(rename), ..unknown.clone() }),
            Self::Apply(op, parts) => Self::Apply(*op, parts.iter().map(|part| part.renamed(rename)).collect()),
            Self::Opaque(name, bound, what) => Self::Opaque(Rc::clone(name), bound.map(rename), *what),
            constant => constant.clone(),
        }
    }
}
