//! Chooses the members of an example host's lists.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    lists::{Question, ROUNDS},
    logic::{Bit, Logic, YES},
    solver::Solver,
    term::{Filter, Named, Unknown, What},
    values::{Given, Reason, candidates, unknowns, unmet, value_of},
};
use crate::ir::snapshot::Snapshot;

/// The longest list that an example can have.
const MAX_MEMBERS: usize = 64;

/// Returns the questions about lists that the reasons answer in this way.
fn answered(logic: &Logic, reasons: &[Reason], answer: bool) -> Vec<Question> {
    let alike = reasons.iter().filter(|(bit, _)| bit.is_negated() != answer);
    alike.filter_map(|(_, atom)| Question::of(logic, atom)).collect()
}

/// Returns the reasons of the solver's last solution, with what they demand of each member of a list: it is what was
/// asked for, and nothing that the list must not have.
pub(super) fn reasons_with_members(logic: &Logic, solver: &Solver<'_>, bits: &[Bit]) -> Vec<Reason> {
    let mut reasons = solver.reasons(bits);
    for _ in 0..ROUNDS {
        let denied = answered(logic, &reasons, false);
        let mut demands = Vec::new();
        for question in answered(logic, &reasons, true) {
            demands.push(question.accepts(logic, &question.member));
            let of_list = denied.iter().filter(|other| other.list == question.list);
            demands.extend(of_list.map(|other| !other.accepts(logic, &question.member)));
        }
        let known: BTreeSet<Bit> = reasons.iter().map(|(bit, _)| *bit).collect();
        reasons.extend(solver.reasons(&demands).into_iter().filter(|(bit, _)| !known.contains(bit)));
    }
    reasons
}

/// Gives each list the members that the reasons ask for. `given` has the first member and the count of each filter.
pub(super) fn fill_lists(logic: &Logic, reasons: &[Reason], host: &Snapshot, given: &mut BTreeMap<Unknown, Given>) {
    let mut questions = answered(logic, reasons, true);
    // Named members come first and the length last, because one member can answer several questions.
    questions.sort_by_key(|question| question.filter.map(|filter| filter.condition == YES));
    let mut lists: BTreeMap<Named, Vec<String>> = BTreeMap::new();
    for question in questions {
        let members = lists.entry(question.list).or_default();
        if let Some(filter) = question.filter {
            add_passing(members, filter, reasons, host, given);
        } else if let Some(Ok(member)) = question.member.value(&|unknown| value_of(unknown, host, given)) {
            members.retain(|known| known != member.text());
            members.push(member.text().to_owned());
        }
    }
    for (list, members) in lists {
        let length = i64::try_from(members.len()).unwrap_or(i64::MAX);
        given.insert(Filter::all_of(list).count(), Given::Int(length));
        given.insert(list.unknown(), Given::Texts(members));
    }
}

/// Adds members until as many pass a filter as its count says.
fn add_passing(
    members: &mut Vec<String>,
    filter: Filter,
    reasons: &[Reason],
    host: &Snapshot,
    given: &BTreeMap<Unknown, Given>,
) {
    let first = filter.first();
    let demands: Vec<Reason> = reasons.iter().filter(|(_, atom)| unknowns(atom).contains(&first)).cloned().collect();
    let faults = |text: &String| {
        let mut tried = given.clone();
        tried.insert(first.clone(), Given::Text(text.clone()));
        unmet(&demands, host, &tried).count()
    };
    let chosen = value_of(&first, host, given).map(|text| text.text().to_owned()).unwrap_or_default();
    let passes = |text: &String| *text == chosen || faults(text) == 0;
    if !members.iter().any(passes) {
        members.push(chosen.clone());
    }

    let is_whole_list = filter.condition == YES;
    let wanted = value_of(&filter.count(), host, given).map_or(1, |count| count.int());
    let wanted = usize::try_from(wanted).unwrap_or_default().min(MAX_MEMBERS);
    let present = members.iter().filter(|text| is_whole_list || passes(text)).count();
    for number in present..wanted {
        let numbered = [format!("{chosen}{number}"), format!("x{number}{chosen}")];
        let others = candidates(&first, &demands, host, given);
        let mut texts = numbered.into_iter().chain(others.iter().map(|text| text.operand().text().to_owned()));
        let new = texts.find(|text| !members.contains(text) && passes(text));
        members.push(new.unwrap_or_else(|| chosen.clone()));
    }
    if is_whole_list && let Some(position) = members.iter().position(passes) {
        members.swap(0, position);
    }
}

/// True for the unknowns that a host does not store, and from which its lists are filled.
pub(super) fn is_of_filter(unknown: &Unknown) -> bool {
    matches!(unknown.what, What::Count(_) | What::First(_))
}
