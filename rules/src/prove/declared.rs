//! What an edit changes beside guards and arms: states, purposes, times and limits.

use std::{collections::BTreeMap, sync::Arc};

use super::{behaviour::Behaviour, term::UNBOUND};
use crate::ir::{
    expr::Expr,
    pack::{DeclaredState, Pack},
    purpose::{Purpose, PurposeKind},
};

/// The formulas of a state's time limit. Equal ones are the same limit.
pub(super) fn time_limit(behaviour: &Behaviour<'_>) -> impl PartialEq + use<> {
    let encoder = &behaviour.of_host;
    let pack = encoder.subject.pack;
    let suspended = || pack.no_sla_while.as_ref().map(|guard| encoder.guard(guard, UNBOUND));
    behaviour.state.sla.as_ref().map(|limit| (encoder.value(&limit.expr, UNBOUND), suspended()))
}

/// What has changed beside guards and arms, with its states.
pub(super) fn declared_changes(old: &Pack, new: &Pack) -> BTreeMap<&'static str, Vec<String>> {
    let flags = |state: &DeclaredState| (state.kind, state.of_dpu, state.barrier, state.aside);
    let of_dpus = |pack: &Pack, other: &Pack| -> Vec<String> {
        pack.states
            .iter()
            .filter(|state| state.of_dpu && other.has_state(&state.path))
            .map(|state| state.path.to_string())
            .collect()
    };
    let those = |pack: &Pack, differs: &dyn Fn(&DeclaredState) -> bool| -> Vec<String> {
        pack.states.iter().filter(|state| differs(state)).map(|state| state.path.to_string()).collect()
    };
    let reordered =
        of_dpus(new, old).into_iter().zip(of_dpus(old, new)).filter(|(is, was)| is != was).map(|(is, _)| is);
    let has_other_purposes = |state: &DeclaredState| {
        let path = state.path.as_str();
        old.has_state(&state.path) && old.purposes.of_state(path).ne(new.purposes.of_state(path))
    };
    let all = [
        ("has a new state", those(new, &|state| !old.has_state(&state.path))),
        ("lacks a state", those(old, &|state| !new.has_state(&state.path))),
        (
            "has another kind of state",
            those(new, &|state| old.state(&state.path).is_some_and(|was| flags(was) != flags(state))),
        ),
        ("gives a state other purposes", those(new, &has_other_purposes)),
        ("starts new hosts elsewhere", those(new, &|state| state.path == new.initial && old.initial != new.initial)),
        ("has states of DPUs in another order", reordered.collect()),
    ];
    let mut all: BTreeMap<_, _> = all.into_iter().filter(|(_, states)| !states.is_empty()).collect();
    let in_both = || old.actions().filter(|name| new.actions.contains_key(*name));
    if in_both().any(|name| old.declared_impact(name) != new.declared_impact(name)) {
        all.insert("gives actions another class", Vec::new());
    }
    if in_both().any(|name| old.site.order_limits.get(name) != new.site.order_limits.get(name)) {
        all.insert("gives work orders other time limits", Vec::new());
    }
    // A line that holds for no host is as good as none.
    let pins = |pack: &Pack| {
        let all = pack.views.pins.iter().map(|guard| Arc::clone(&guard.expr));
        Vec::from_iter(all.filter(|expr| **expr != Expr::Bool(false)))
    };
    if pins(old) != pins(new) {
        all.insert("keeps automatic updates from other hosts", Vec::new());
    }
    match (old.enforces_reservations, new.enforces_reservations) {
        (true, false) => drop(all.insert("no longer has the controller enforce reservations", Vec::new())),
        (false, true) => drop(all.insert("has the controller enforce reservations", Vec::new())),
        _ => {}
    }
    let mut of_alerts = Purpose::all().filter(|purpose| purpose.kind() != PurposeKind::State);
    if of_alerts.any(|purpose| old.purposes.patterns(purpose).ne(new.purposes.patterns(purpose))) {
        all.insert("gives probes or classifications other purposes", Vec::new());
    }
    // The controller reads some of them itself.
    let differs = |old: &BTreeMap<_, i64>, new: &BTreeMap<_, i64>| {
        old.iter().any(|(name, was)| new.get(name).is_some_and(|is| is != was))
    };
    if differs(&old.timeouts, &new.timeouts) || differs(&old.limits, &new.limits) {
        all.insert("has other times or limits", Vec::new());
    }
    all
}
