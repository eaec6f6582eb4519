//! Checks of the state graph: unreachable states, undeclared dead ends, cycles in which no host ever waits.

use std::collections::BTreeSet;

use crate::{
    ir::{
        diagnostic::Diagnostics,
        expr::Expr,
        pack::{Arm, DeclaredState, Pack, StateKind, Verb, targets},
        specialise::Specialise,
    },
    lang::any_state::AnyRule,
};

/// States of a cycle that its error names.
const SHOWN_STATES: usize = 50;

pub(super) fn check(rules: &Pack, any: &[AnyRule], diagnostics: &mut Diagnostics) {
    unreachable(rules, any, diagnostics);
    dead_ends(rules, diagnostics);
    cycles(rules, diagnostics);
    any_state_cycles(rules, any, diagnostics);
}

impl Pack {
    /// Whether it is not a duplicate declaration, which is reported elsewhere.
    fn is_first(&self, state: usize) -> bool {
        self.states.get(state).is_some_and(|is| self.by_path.get(is.path.as_str()) == Some(&state))
    }
}

/// Of states that only lead to each other, only the first is reported: an arm to it is all that is missing.
fn unreachable(rules: &Pack, any: &[AnyRule], diagnostics: &mut Diagnostics) {
    let of = |arms: &[usize]| {
        arms.iter().filter_map(|arm| rules.arms.get(*arm)).flat_map(|arm| targets(arm, rules)).collect::<Vec<_>>()
    };
    let spread = |mut next: Vec<usize>, reached: &mut BTreeSet<usize>| {
        while let Some(number) = next.pop() {
            if reached.insert(number)
                && let Some(state) = rules.states.get(number)
            {
                next.extend(of(&state.arms));
            }
        }
    };
    let mut starts = Vec::from_iter(rules.by_path.get(rules.initial.as_str()).copied());
    for (number, state) in rules.states.iter().enumerate() {
        let is_meant = diagnostics.suggests("unknown-state", state.path.as_str());
        if state.entry || is_meant || matches!(state.kind, StateKind::Legacy | StateKind::Deprecated) {
            starts.push(number);
        }
    }
    starts.extend(any.iter().flat_map(|rule| of(&rule.arms)));
    let mut reached = BTreeSet::new();
    spread(starts, &mut reached);
    let lost =
        rules.states.iter().enumerate().filter(|(number, _)| !reached.contains(number) && rules.is_first(*number));
    let mut lost: Vec<_> = lost.collect();
    let entered: BTreeSet<usize> = lost.iter().flat_map(|(_, state)| of(&state.arms)).collect();
    lost.sort_by_key(|(number, _)| entered.contains(number));
    for (number, state) in lost {
        let before = reached.len();
        spread(vec![number], &mut reached);
        let behind = match reached.len() - before {
            0 => continue,
            1 => String::new(),
            2 => ", nor the state behind it".to_owned(),
            count => format!(", nor the {} states behind it", count - 1),
        };
        let message = format!("no host can reach state `{}`{behind}", state.path);
        let hint = "add an arm that goes there, or `.entry()` if hosts enter it by other means, or `.legacy()` if only old hosts are in it";
        diagnostics.error("unreachable", &state.place, message, hint);
    }
}

fn dead_ends(rules: &Pack, diagnostics: &mut Diagnostics) {
    for state in rules.states.iter().enumerate().filter(|(number, _)| rules.is_first(*number)).map(|(_, state)| state) {
        let deletes = |arm: &usize| rules.arms.get(*arm).is_some_and(|arm| matches!(arm.verb, Verb::Delete));
        let leaves = leaves_by_move(state, rules) || state.arms.iter().any(deletes);
        if leaves_by_move(state, rules) && state.kind == StateKind::Terminal {
            let message = format!("state `{}` is terminal, and an arm leaves it", state.path);
            diagnostics.error("not-terminal", &state.place, message, "remove `.terminal()`, or the arm");
        }
        if !leaves && matches!(state.kind, StateKind::Normal | StateKind::Legacy) && !state.aside {
            let message = format!("no arm leaves state `{}`", state.path);
            let hint = "add one, or `.terminal()` or `.waits_for_operator()`";
            diagnostics.error("dead-end", &state.place, message, hint);
        }
    }
}

fn leaves_by_move(state: &DeclaredState, rules: &Pack) -> bool {
    state
        .arms
        .iter()
        .filter_map(|arm| rules.arms.get(*arm))
        .any(|arm| targets(arm, rules).iter().any(|to| rules.states.get(*to).is_some_and(|to| to.path != state.path)))
}

/// The unconditional arm by which hosts leave a state, if no arm makes them wait.
struct ImmediateExit<'r> {
    to: usize,
    arm: &'r Arm,
    /// Whether other arms can lead elsewhere.
    is_last_resort: bool,
}

impl<'r> ImmediateExit<'r> {
    fn of(state: &DeclaredState, rules: &'r Pack) -> Option<Self> {
        let arms = state.arms.iter().filter_map(|arm| rules.arms.get(*arm));
        let mut before = 0;
        for arm in arms {
            match arm.verb {
                Verb::Go(to) | Verb::HostGo(to) if arm.is_unconditional() => {
                    return Some(Self { to, arm, is_last_resort: before > 0 });
                }
                Verb::Go(_) | Verb::HostGo(_) => before += 1,
                _ => return None,
            }
        }
        None
    }
}

/// Cycles of states in which no host ever waits. If other arms can leave the cycle, it is an error only if no arm in it
/// changes anything.
fn cycles(rules: &Pack, diagnostics: &mut Diagnostics) {
    let exits: Vec<_> = rules.states.iter().map(|state| ImmediateExit::of(state, rules)).collect();
    let exit_of = |number: &usize| exits.get(*number)?.as_ref();
    for cycle in cycles_of(exits.len(), |number| Some(exit_of(&number)?.to)) {
        let exits = || cycle.iter().filter_map(exit_of);
        let can_end = exits().any(|exit| exit.is_last_resort) && exits().any(|exit| changes(exit.arm));
        if can_end {
            continue;
        }
        let Some(last) = exits().next_back() else { continue };
        let states = cycle.iter().take(SHOWN_STATES).filter_map(|number| rules.states.get(*number));
        let path = states.map(|state| state.path.as_str()).collect::<Vec<_>>().join(" -> ");
        let message = match cycle.len().saturating_sub(SHOWN_STATES) {
            0 => format!("hosts loop forever: {path}"),
            more => format!("hosts loop forever: {path} -> {more} more"),
        };
        diagnostics.error("circle", &last.arm.place, message, "add a condition, or `wait` for one");
    }
}

/// The cycles of a graph in which each node has at most one successor, sorted, each from its first node. Each node is
/// visited once.
fn cycles_of(nodes: usize, next: impl Fn(usize) -> Option<usize>) -> Vec<Vec<usize>> {
    let (mut visited, mut cycles) = (BTreeSet::new(), Vec::new());
    for start in 0..nodes {
        let walk = std::iter::successors(Some(start), |node| next(*node));
        let path: Vec<usize> = walk.take_while(|node| visited.insert(*node)).collect();
        let end = path.last().and_then(|last| next(*last));
        let mut cycle: Vec<usize> = path.into_iter().skip_while(|node| Some(*node) != end).collect();
        if let Some((first, _)) = cycle.iter().enumerate().min_by_key(|(_, node)| **node) {
            cycle.rotate_left(first);
            cycles.push(cycle);
        }
    }
    cycles.sort_unstable();
    cycles
}

/// Whether the arm has effects that can change the value of guards.
fn changes(arm: &Arm) -> bool {
    !arm.actions.is_empty()
        || arm.changes_counters()
        || !arm.notes.is_empty()
        || arm.cause.is_some()
        || arm.clears_failure
}

/// Rules for any state that apply again in their own target, with nothing changed.
fn any_state_cycles(rules: &Pack, any: &[AnyRule], diagnostics: &mut Diagnostics) {
    for (rule, arm) in any.iter().flat_map(|rule| rule.arms.iter().map(move |arm| (rule, arm))) {
        let Some(arm) = rules.arms.get(*arm) else { continue };
        let (Verb::Go(to) | Verb::HostGo(to)) = arm.verb else { continue };
        let Some(target) = rules.states.get(to).filter(|target| rule.applies(&target.path)) else { continue };
        let there = Specialise { path: Some(&target.path), reports: &rules.reports };
        let never =
            arm.conditions.iter().any(|(guard, polarity)| there.expr(&guard.condition(*polarity)) == Expr::Bool(false));
        let guards = crate::ir::pack::arm_guards(arm, &rules.gates);
        if !never && !changes(arm) && !guards.into_iter().any(|guard| guard.reads.change_on_move()) {
            let message = format!("in state `{}` this arm applies again: hosts loop forever", target.path);
            diagnostics.error("circle", &arm.place, message, format!("add `.except(\"{}\")` to the rule", target.path));
        }
    }
}
