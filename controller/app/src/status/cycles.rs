//! A host's way from its release, or its first set-up, to a tenant's system: its phases and its restarts. Pure.
//!
//! Phases follow the names of the shipped states. The time in a state of another name counts as `other`.

use std::{collections::BTreeMap, sync::Arc};

use fleet::{Action, ActionStatus, HostRecord, TransitionRecord};
use proto::site::{Cycle, CyclePhase};
use rules::{Argument, StatePath};
use types::Timestamp;

use crate::{act::JournalEntry, interlocks::Tenancy};

const TENANT_STATE: &str = "Assigned/Ready";
/// A release enters one of these first.
const RELEASE_STATES: [&str; 2] =
    ["Assigned/HostPlatformConfiguration/FactoryResetBmc", "Assigned/SwitchToAdminNetwork"];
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

fn phase(state: &StatePath, is_released: bool) -> &'static str {
    match state.as_str().split('/').next().unwrap_or_default() {
        _ if state.as_str().ends_with("Failed") && !state.is_within("BomValidating") => "failed",
        _ if state.as_str() == "HostInit/Discovered" => "validation",
        "Created" | "ConfigureAstra" | "DpuDiscoveringState" | "DPUInit" | "HostInit" => "setup",
        "Assigned" if is_released => "release",
        "Assigned" | "PreAssignedMeasuring" | "StartAssignmentCycle" => PROVISIONING,
        "WaitingForCleanup" => "cleaning",
        "BomValidating" | "Validation" | "Measuring" | "PostAssignedMeasuring" => "validation",
        "Ready" => "free",
        "HostReprovision" | "DPUReprovision" => "update",
        _ => "other",
    }
}

/// The phase that a host is in; `None` while its tenant has it.
pub(crate) fn phase_of(record: &HostRecord) -> Option<&'static str> {
    let is_released = record.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_some());
    let is_in_use = record.life.state.as_str() == TENANT_STATE || !is_released && Tenancy::for_host(record).is_some();
    (!is_in_use).then(|| phase(&record.life.state, is_released))
}

/// Whether a move gives a host to its tenant, which ends its cycle.
pub(crate) fn ends_cycle(record: &HostRecord, to: &StatePath) -> bool {
    to.as_str() == TENANT_STATE && phase_of(record) == Some(PROVISIONING)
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
pub(crate) fn cycles(past: &Past<'_>, now: Timestamp) -> Vec<Cycle> {
    let first = past.transitions.last().zip(past.added_at).map(|(first, added_at)| (&first.from, added_at));
    let visits: Vec<_> = first.into_iter().chain(past.transitions.iter().rev().map(|one| (&one.to, one.at))).collect();
    let done = past
        .actions
        .iter()
        .filter(|line| line.status == ActionStatus::Done && restarts_host(&line.name, &JournalEntry::of(line).args));
    let restarts: Vec<_> = done.map(|line| line.intended_at).collect();
    let (mut cycles, mut open, mut is_released) = (Vec::new(), None, false);
    for (at, &(state, entered)) in visits.iter().enumerate() {
        let left = visits.get(at + 1).map_or(now, |(_, next)| *next);
        let begins = RELEASE_STATES.contains(&state.as_str()) && !is_released;
        is_released = begins || is_released && state.is_within("Assigned");
        if begins || at == 0 && first.is_some() && !state.is_within("Assigned") {
            let kind = if begins { "release" } else { "setup" }.to_owned();
            cycles.extend(open.replace(Cycle { kind, started_at: entered.to_string(), ..Cycle::default() }));
        }
        let Some(cycle) = &mut open else { continue };
        if state.as_str() == TENANT_STATE && !is_released {
            let installed = past.installed_at.iter().copied().filter(|at| (entered..=left).contains(at)).min();
            add(cycle, PROVISIONING, installed.unwrap_or(entered).since(entered).as_secs(), installed.iter().count());
            cycle.ended_at = installed.unwrap_or(entered).to_string();
            cycles.extend(open.take());
        } else {
            let count = restarts.iter().filter(|at| (entered..left).contains(at)).count();
            // Whole seconds since the epoch, so that many short visits add up.
            let seconds = left.since_epoch().as_secs().saturating_sub(entered.since_epoch().as_secs());
            add(cycle, phase(state, is_released), seconds, count);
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
