//! Says why a question is undecided: which part of a guard the formulas do not model exactly.

use std::collections::BTreeSet;

use super::{
    logic::Atom,
    term::{Term, Unknown, Unmodelled, What},
    values::{Reason, unknowns},
};
use crate::ir::operators::Op;

/// Names the cause. `unmet` are those of the `reasons` that the best host which was found does not meet.
pub(super) fn cause(reasons: &[Reason], unmet: &[&Reason]) -> String {
    let open: BTreeSet<Unknown> = unmet.iter().flat_map(|(_, atom)| unknowns(atom)).collect();
    let atoms = reasons.iter().map(|(_, atom)| atom);
    if open.is_empty() {
        let cause = match atoms.filter_map(Atom::term).filter_map(unmodelled).min() {
            Some(Unmodelled::Alerts) => "the number of a report's `alerts` is not modelled: ask for a probe or a class",
            Some(Unmodelled::List) => "a condition on a list's members uses arithmetic, a DPU, or a second closure",
            Some(Unmodelled::Dpus) => "a `count` of more than two DPUs is not modelled",
            None if reasons.iter().any(limits_count) => "an upper limit on a list's `count` is not modelled exactly",
            None => "the real evaluator treats each host that was tried otherwise",
        };
        return cause.to_owned();
    }
    let names: BTreeSet<String> = open.iter().map(name).collect();
    let names = Vec::from_iter(names).join(", ");
    let involved = atoms.filter(|atom| unknowns(atom).iter().any(|unknown| open.contains(unknown)));
    let terms: Vec<&Term> = involved.filter_map(Atom::term).collect();
    let uses = |is_meant: fn(Op) -> bool| terms.iter().any(|term| has_operator(term, is_meant));
    if uses(|op| op.entry().can_fail || matches!(op, Op::Min | Op::Max)) {
        format!("arithmetic on {names} is not modelled: compare facts with constants")
    } else if open.iter().any(|unknown| matches!(unknown.what, What::Count(_))) {
        format!("how the counts of {names} depend on each other is not modelled")
    } else if uses(|op| matches!(op, Op::Join | Op::ToLower | Op::ToUpper | Op::Length | Op::VersionAtLeast)) {
        format!("what is computed from the text of {names} is not modelled")
    } else if uses(|op| op.compare().is_some()) {
        format!("the comparison of {names} with other facts is not modelled exactly")
    } else {
        format!("no value of {names} fits the other facts")
    }
}

fn limits_count((bit, atom): &Reason) -> bool {
    bit.is_negated() && matches!(atom, Atom::AtLeast(Term::Unknown(Unknown { what: What::Count(_), .. }), 2..))
}

fn unmodelled(term: &Term) -> Option<Unmodelled> {
    match term {
        Term::Opaque(_, _, what) => Some(*what),
        Term::Apply(_, parts) => parts.iter().find_map(unmodelled),
        _ => None,
    }
}

fn has_operator(term: &Term, is_meant: fn(Op) -> bool) -> bool {
    let Term::Apply(op, parts) = term else { return false };
    is_meant(*op) || parts.iter().any(|part| has_operator(part, is_meant))
}

fn name(unknown: &Unknown) -> String {
    match &unknown.what {
        What::Fact(fact) => format!("`{}.{}`", fact.0.area, fact.0.name),
        What::Count(filter) | What::First(filter) => name(&filter.list.unknown()),
        What::Counter(name) => format!("the counter `{name}`"),
        What::Note(name) => format!("the note `{name}`"),
        What::Status(name) | What::Tries(name) | What::Age(name) => format!("the record of `{name}`"),
        What::Dpus => "the number of DPUs".to_owned(),
        What::Item => "a list's member".to_owned(),
    }
}
