//! Finds a host for which formulas hold. Only one that the real evaluator confirms is returned, so the search may guess.

use std::collections::BTreeMap;

use super::{
    doubt,
    logic::{Atom, Bit, Logic},
    members::{fill_lists, is_of_filter, reasons_with_members},
    sketch::{Sketch, field},
    solver::Solver,
    term::{DpuNumber, OWN_DPUS, Unknown, What},
    values::{Given, Reason, choose, unknowns, unmet},
};
use crate::{
    ir::snapshot::{Snapshot, fact_dictionary},
    suite::NOW,
};

/// Solutions of the solver that are tried.
const TRIES: usize = 6;
/// The work of making a host from a sketch.
const STEPS_OF_HOST: u64 = 2_000;
/// The timestamps from which several facts follow: area and name.
const TIMESTAMPS: [(&str, &str); 6] = [
    ("host", "rebooted_at"),
    ("host", "reboot_requested_at"),
    ("host", "boot_requested_at"),
    ("bmc", "power_requested_at"),
    ("dpu", "booted_at"),
    ("dpu", "reboot_requested_at"),
];

/// What a search has shown.
pub(super) enum Found {
    /// No host satisfies the formulas.
    None,
    Host(Sketch),
    /// The solver has not excluded one, and none was confirmed.
    Unsure,
}

/// A host that is made for one solution.
struct Attempt {
    sketch: Sketch,
    host: Snapshot,
    /// The values from which its lists were filled.
    filters: BTreeMap<Unknown, Given>,
}

/// Adds to formulas that the host is one that an example can show.
fn of_example(logic: &Logic, bits: &[Bit]) -> Vec<Bit> {
    [bits, &[!logic.has_dpu(OWN_DPUS), logic.atom(Atom::Leads)]].concat()
}

/// A host in `state` for which `bits` hold, and that `is_confirmed`.
pub(super) fn find(
    logic: &Logic,
    solver: &mut Solver<'_>,
    state: &str,
    bits: &[Bit],
    is_confirmed: &impl Fn(&Snapshot) -> bool,
) -> Found {
    let mut plain = of_example(logic, bits);
    for tried in 0..TRIES {
        if !solver.may_hold(&plain) {
            let is_excluded = tried == 0 && !solver.may_hold_with_any_dpus(bits);
            return if is_excluded { Found::None } else { Found::Unsure };
        }
        let reasons = reasons_with_members(logic, solver, &plain);
        let Some(Attempt { sketch, host, filters }) = sketch(logic, state, &reasons) else { break };
        if is_confirmed(&host) {
            return Found::Host(sketch);
        }
        let open: Vec<_> = unmet(&reasons, &host, &filters).flat_map(|(_, atom)| unknowns(atom)).collect();
        // A statement may be unmet only because of the others about its unknowns, so they are ruled out together.
        let involved = reasons.iter().filter(|(_, atom)| unknowns(atom).iter().any(|unknown| open.contains(unknown)));
        let unmet: Vec<_> = involved.map(|(bit, _)| *bit).collect();
        // If all are met, it is for something that no formula says; any other solution may do.
        plain.push(!logic.all(if unmet.is_empty() { reasons.iter().map(|(bit, _)| *bit).collect() } else { unmet }));
    }
    Found::Unsure
}

/// Says why [`find`] was unsure.
pub(super) fn obstacle(logic: &Logic, solver: &mut Solver<'_>, state: &str, bits: &[Bit]) -> String {
    let plain = of_example(logic, bits);
    if !solver.may_hold(&plain) {
        return "it needs more than two DPUs, or a DPU that is ahead of another".to_owned();
    }
    let reasons = reasons_with_members(logic, solver, &plain);
    match sketch(logic, state, &reasons) {
        Some(best) => doubt::cause(&reasons, &Vec::from_iter(unmet(&reasons, &best.host, &best.filters))),
        None => "it needs a value that no test can give a host".to_owned(),
    }
}

/// A host that meets as many reasons as can be found.
fn sketch(logic: &Logic, state: &str, reasons: &[Reason]) -> Option<Attempt> {
    let build = |sketch: &Sketch| logic.spend(STEPS_OF_HOST).then(|| sketch.host()).flatten();
    let holding = || reasons.iter().filter(|(bit, _)| !bit.is_negated()).map(|(_, atom)| atom);
    let dpus = (0..OWN_DPUS)
        .take_while(|dpu| holding().any(|atom| *atom == Atom::MoreDpus(*dpu)))
        .last()
        .map_or(0, |last| last + 1);
    let mut sketch = Sketch::new(state, dpus);
    for atom in holding() {
        match atom {
            Atom::Stored(slot) if slot.dpu.is_none_or(|dpu| dpu < dpus) => sketch.report(slot, None, None),
            Atom::Alert(slot, probe, class) if slot.dpu.is_none_or(|dpu| dpu < dpus) => {
                sketch.report(slot, probe.as_deref(), class.as_deref())
            }
            _ => {}
        }
    }
    let mut host = build(&sketch)?;
    let mut given = BTreeMap::new();
    // An unknown that gets a value can make others relevant.
    for _ in 0..3 {
        if unmet(reasons, &host, &given).next().is_none() {
            break;
        }
        choose(reasons, &host, &mut given);
        fill_lists(logic, reasons, &host, &mut given);
        given
            .iter()
            .filter(|(unknown, _)| unknown.dpu.is_none_or(|dpu| dpu < dpus))
            .for_each(|(unknown, value)| sketch.give(unknown, value.yaml()));
        host = build(&sketch)?;
        given.retain(|unknown, _| is_of_filter(unknown));
    }
    let count = |host: &Snapshot| unmet(reasons, host, &given).count();
    let is_derived = |unknown: &Unknown| matches!(unknown.what, What::Fact(fact) if fact.0.derived);
    while unmet(reasons, &host, &given).any(|(_, atom)| unknowns(atom).iter().any(is_derived)) {
        let moved =
            with_other_timestamps(&sketch, dpus, host.state.since).filter_map(|moved| Some((build(&moved)?, moved)));
        let Some(better) = moved.into_iter().find(|(moved, _)| count(moved) < count(&host)) else { break };
        (host, sketch) = better;
    }
    Some(Attempt { sketch, host, filters: given })
}

fn with_other_timestamps(sketch: &Sketch, dpus: DpuNumber, since: u64) -> impl Iterator<Item = Sketch> {
    let owners = move |area: &str| if area == "dpu" { (0..dpus).map(Some).collect() } else { vec![None] };
    let places =
        TIMESTAMPS.into_iter().flat_map(move |(area, name)| owners(area).into_iter().map(move |dpu| (dpu, area, name)));
    places.flat_map(move |(dpu, area, name)| {
        [since.saturating_sub(2), NOW, 1].map(|at| {
            let mut moved = sketch.clone();
            let derived = fact_dictionary()
                .into_iter()
                .filter(|fact| fact.area == area && fact.source.is_some_and(|source| source.timestamp == name));
            derived.for_each(|fact| moved.remove(&field(dpu, area, fact.name)));
            moved.put(field(dpu, area, name), at.into());
            moved
        })
    })
}
