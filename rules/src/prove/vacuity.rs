//! Finds invariants that no rule could ever violate, because their conditions contradict each other or their event.

use std::mem::discriminant;

use super::{
    logic::{Logic, NO, YES},
    memory::Reach,
};
use crate::ir::{
    invariant::{Event, Invariant},
    snapshot::{Instance, Tenancy},
    state_path::is_within,
};

/// Says why an invariant, or one kind of its events, can never apply. Returns `None` if it can.
pub(super) fn why_empty(logic: &Logic, reach: &mut Reach<'_>, invariant: &Invariant) -> Option<String> {
    if !can_apply(logic, reach, invariant, None) {
        return Some("it can never apply: its conditions hold for no host, so it forbids nothing".to_owned());
    }
    for event in &invariant.events {
        let cause = match event {
            Event::Allocates => "a host that is offered has no instance yet",
            Event::Enters(_) => {
                "its conditions are read before the move, and hold only for hosts that are there already"
            }
            _ => continue,
        };
        let mut of_kind = invariant.events.iter().filter(|other| discriminant(*other) == discriminant(event));
        if !of_kind.any(|event| can_apply(logic, reach, invariant, Some(event))) {
            return Some(format!("`{}` can never apply: {cause}, so it forbids nothing", event.describe()));
        }
    }
    None
}

/// True if the conditions can hold for a host to which some pack could make the event happen.
fn can_apply(logic: &Logic, reach: &mut Reach<'_>, invariant: &Invariant, event: Option<&Event>) -> bool {
    let is_free =
        logic.all([Instance::present, Instance::deletion_requested, Tenancy::in_use].map(|fact| !logic.holds(fact)));
    reach.states.iter_mut().any(|(behaviour, solver)| {
        let is_possible = match event {
            Some(Event::Allocates) => is_free,
            Some(Event::Enters(group)) if is_within(behaviour.state.path.as_str(), group) => NO,
            _ => YES,
        };
        [false, true].into_iter().any(|is_for_dpu| {
            let applies = behaviour.conditions(invariant, event == Some(&Event::Allocates), is_for_dpu);
            solver.may_hold_with_any_dpus(&[is_possible, applies.yes])
        })
    })
}
