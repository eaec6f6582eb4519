//! A host's way from its release, or its first set-up, to a tenant's system: its phases and its restarts. Pure.
//!
//! Phases follow the purposes of the states. The time in a state without one counts as `other`.

use std::{collections::BTreeMap, sync::Arc};

use fleet::{Action, ActionStatus, HostRecord, TransitionRecord};
use proto::site::{Cycle, CyclePhase};
use rules::{Argument, Purpose, Purposes, RuleSet, StatePath};
use types::Timestamp;

use crate::{act::JournalEntry, interlocks::Possession};

/// The phase that the installer's own restart counts for.
pub(crate) const PROVISIONING: &str = "provisioning";

/// Whether an action makes the host's firmware start again.
pub(crate) fn restarts_host(action: &str, arguments: &BTreeMap<Arc<str>, Argument>) -> bool {
    let is_for_host =
        || matches!(arguments.get("component"), Some(Argument::Text(component)) if &**component == "host");
    ["redfish.force_restart", "instance.release_and_force_restart", "redfish.power_on", "redfish.ac_power_cycle"]
        .contains(&action)
        || action == "redfish.reset_for_component" && is_for_host()
}

/// The phase of a state is that of the first purpose here that it has.
const PHASES: [(Purpose, &str); 11] = [
    (Purpose::BomValidation, "validation"),
    (Purpose::PhaseFailed, "failed"),
    (Purpose::PhaseValidation, "validation"),
    (Purpose::MachineValidation, "validation"),
    (Purpose::PhaseSetup, "setup"),
    (Purpose::Assigned, PROVISIONING),
    (Purpose::PhaseProvisioning, PROVISIONING),
    (Purpose::PhaseCleaning, "cleaning"),
    (Purpose::Free, "free"),
    (Purpose::HostUpdate, "update"),
    (Purpose::DpuUpdate, "update"),
];

fn phase(purposes: &Purposes, state: &StatePath, is_released: bool) -> &'static str {
    match PHASES.into_iter().find(|(purpose, _)| purposes.includes(*purpose, state.as_str())) {
        Some((Purpose::Assigned, _)) if is_released => "release",
        Some((_, phase)) => phase,
        None => "other",
    }
}

/// The phase that a host is in; `None` while its tenant has it.
pub(crate) fn phase_of(record: &HostRecord, rules: &RuleSet) -> Option<&'static str> {
    let is_released = record.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_some());
    let is_in_use = rules.is_for(Purpose::InUse, &record.life.state) || Possession::of(record).is_in_use();
    (!is_in_use).then(|| phase(rules.purposes(), &record.life.state, is_released))
}

/// Whether a move gives a host to its tenant, which ends its cycle.
pub(crate) fn ends_cycle(record: &HostRecord, rules: &RuleSet, to: &StatePath) -> bool {
    rules.is_for(Purpose::InUse, to) && phase_of(record, rules) == Some(PROVISIONING)
}

/// What is stored of a host's past.
pub(crate) struct Past<'a> {
    /// When it was added, if its transitions go back so far.
    pub(crate) added_at: Option<Timestamp>,
    /// Newest first.
    pub(crate) transitions: &'a [TransitionRecord],
    pub(crate) actions: &'a [Action],
    /// When images were installed, after which their installer restarted the host.
    pub(crate) installed_at: &'a [Timestamp],
}

/// The cycles that began within what is stored, newest first.
pub(crate) fn cycles(past: &Past<'_>, rules: &RuleSet, now: Timestamp) -> Vec<Cycle> {
    let first = past.transitions.last().zip(past.added_at).map(|(first, added_at)| (&first.from, added_at));
    let visits: Vec<_> = first.into_iter().chain(past.transitions.iter().rev().map(|one| (&one.to, one.at))).collect();
    let done = past
        .actions
        .iter()
        .filter(|line| line.status == ActionStatus::Done && restarts_host(&line.name, &JournalEntry::of(line).args));
    let restarts: Vec<_> = done.map(|line| line.intended_at).collect();
    let (mut cycles, mut open, mut is_released) = (Vec::new(), None, false);
    let defaults = Purposes::default();
    for (at, &(state, entered)) in visits.iter().enumerate() {
        let left = visits.get(at + 1).map_or(now, |(_, next)| *next);
        // The history keeps the names that states had before the pack renamed them.
        let purposes = if rules.has_state(state) { rules.purposes() } else { &defaults };
        let is_for = |purpose| purposes.includes(purpose, state.as_str());
        let begins = is_for(Purpose::ReleaseStart) && !is_released;
        is_released = begins || is_released && is_for(Purpose::Assigned);
        if begins || at == 0 && first.is_some() && !is_for(Purpose::Assigned) {
            let kind = if begins { "release" } else { "setup" }.to_owned();
            cycles.extend(open.replace(Cycle { kind, started_at: entered.to_string(), ..Cycle::default() }));
        }
        let Some(cycle) = &mut open else { continue };
        if is_for(Purpose::InUse) && !is_released {
            let installed = past.installed_at.iter().copied().filter(|at| (entered..=left).contains(at)).min();
            add(cycle, PROVISIONING, installed.unwrap_or(entered).since(entered).as_secs(), installed.iter().count());
            cycle.ended_at = installed.unwrap_or(entered).to_string();
            cycles.extend(open.take());
        } else {
            let count = restarts.iter().filter(|at| (entered..left).contains(at)).count();
            // Whole seconds since the epoch, so that many short visits add up.
            let seconds = left.since_epoch().as_secs().saturating_sub(entered.since_epoch().as_secs());
            add(cycle, phase(purposes, state, is_released), seconds, count);
        }
    }
    cycles.into_iter().chain(open).rev().collect()
}

fn add(cycle: &mut Cycle, name: &str, seconds: u64, restarts: usize) {
    if cycle.phases.iter().all(|phase| phase.name != name) {
        cycle.phases.push(CyclePhase { name: name.to_owned(), ..CyclePhase::default() });
    }
    let restarts = u32::try_from(restarts).unwrap_or_default();
    cycle.restarts += restarts;
    for phase in cycle.phases.iter_mut().filter(|phase| phase.name == name) {
        phase.seconds += seconds;
        phase.restarts += restarts;
    }
}
