//! Counters of the reconciler, for metrics.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

use fleet::{HostRecord, InstallSource};
use proto::MachineId;
use rules::{RuleSet, StatePath};
use types::Timestamp;

use super::gauges::{HostGauges, Observed};
use crate::status::{cycles, trouble::Trouble};

/// What the reconciler has done since it started, for metrics.
#[derive(Debug, Default)]
pub struct ReconcileCounters {
    decisions: AtomicU64,
    unchanged: AtomicU64,
    transitions: AtomicU64,
    waits: AtomicU64,
    errors: AtomicU64,
    conflicts: AtomicU64,
    actions_done: AtomicU64,
    actions_failed: AtomicU64,
    late: AtomicU64,
    queued: AtomicU64,
    running: AtomicU64,
    /// Hosts that needed attention when last evaluated.
    observed: Mutex<HashMap<MachineId, Observed>>,
    /// Number of names in each host's health reports that the rules do not declare, if there are any.
    undeclared: Mutex<HashMap<MachineId, u64>>,
    cycles: Mutex<CycleFigures>,
}

/// What the cycles of all hosts have taken, from their release or first set-up to a tenant.
#[derive(Debug, Clone, Default, PartialEq)]
#[non_exhaustive]
pub struct CycleFigures {
    /// Those that have ended.
    pub ended: u64,
    /// Restarts and seconds, by phase.
    pub phases: BTreeMap<&'static str, (u64, f64)>,
}

/// A snapshot of the counters.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ReconcileFigures {
    /// Hosts decided.
    pub decisions: u64,
    /// Evaluations of hosts that had not changed since their last decision.
    pub unchanged: u64,
    /// Moves committed.
    pub transitions: u64,
    /// Decisions to wait.
    pub waits: u64,
    /// Decisions that were errors, and actions that failed.
    pub errors: u64,
    /// Moves that conflicted with another change and were decided again.
    pub conflicts: u64,
    /// Actions that succeeded.
    pub actions_done: u64,
    /// Actions that failed.
    pub actions_failed: u64,
    /// Evaluations that exceeded the time limit.
    pub late: u64,
    /// Hosts in the queue now.
    pub queued: u64,
    /// Hosts that are being evaluated now.
    pub running: u64,
}

/// An event to count.
#[derive(Debug, Clone, Copy)]
pub(super) enum ReconcileEvent {
    Decision,
    Unchanged,
    Transition,
    Wait,
    Error,
    Conflict,
    ActionDone,
    ActionFailed,
    Late,
}

impl ReconcileCounters {
    pub(super) fn count(&self, what: ReconcileEvent) {
        let counter = match what {
            ReconcileEvent::Decision => &self.decisions,
            ReconcileEvent::Unchanged => &self.unchanged,
            ReconcileEvent::Transition => &self.transitions,
            ReconcileEvent::Wait => &self.waits,
            ReconcileEvent::Error => &self.errors,
            ReconcileEvent::Conflict => &self.conflicts,
            ReconcileEvent::ActionDone => &self.actions_done,
            ReconcileEvent::ActionFailed => &self.actions_failed,
            ReconcileEvent::Late => &self.late,
        };
        counter.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts an action that is done, if it has restarted a host on its way to a tenant.
    pub(super) fn count_restart(&self, record: &HostRecord, rules: &RuleSet, action: &rules::Action) {
        if cycles::restarts_host(&action.name, &action.args)
            && let Some(phase) = cycles::phase_of(record, rules)
        {
            self.cycles.lock().unwrap_or_else(PoisonError::into_inner).phases.entry(phase).or_default().0 += 1;
        }
    }

    /// Counts the time in the state that such a host has left.
    pub(super) fn count_move(&self, record: &HostRecord, rules: &RuleSet, to: &StatePath) {
        let Some(phase) = cycles::phase_of(record, rules) else { return };
        let stay = Timestamp::now().since(Timestamp::from_micros(record.life.version.micros()));
        let ends = cycles::ends_cycle(record, rules, to);
        let installs = ends && record.installation().is_some_and(|one| one.source == InstallSource::Image);
        let mut figures = self.cycles.lock().unwrap_or_else(PoisonError::into_inner);
        figures.ended += u64::from(ends);
        let (restarts, seconds) = figures.phases.entry(phase).or_default();
        *restarts += u64::from(installs);
        *seconds += stay.as_secs_f64();
    }

    /// What hosts' cycles have taken.
    #[must_use]
    pub fn cycles(&self) -> CycleFigures {
        self.cycles.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn queue(&self, queued: usize, running: usize) {
        self.queued.store(queued as u64, Ordering::Relaxed);
        self.running.store(running as u64, Ordering::Relaxed);
    }

    /// Notes what an evaluation has found of a host; `None` if nothing needs attention.
    pub(super) fn observe(&self, host: &MachineId, found: Option<Observed>) {
        let mut hosts = self.observed.lock().unwrap_or_else(PoisonError::into_inner);
        match found {
            Some(found) => drop(hosts.insert(host.clone(), found)),
            None => drop(hosts.remove(host)),
        }
    }

    /// The hosts that need attention now, counted.
    #[must_use]
    pub fn host_gauges(&self) -> HostGauges {
        HostGauges::of(self.observed.lock().unwrap_or_else(PoisonError::into_inner).values(), Timestamp::now())
    }

    /// How many hosts are free but cannot be allocated.
    #[must_use]
    pub fn hosts_withheld(&self) -> u64 {
        self.host_gauges().troubles.get(&Trouble::Withheld).copied().unwrap_or_default()
    }

    /// Notes how many names in a host's health reports the rules do not declare.
    pub(super) fn undeclared(&self, host: &MachineId, names: usize) {
        let mut hosts = self.undeclared.lock().unwrap_or_else(PoisonError::into_inner);
        match names {
            0 => drop(hosts.remove(host)),
            names => drop(hosts.insert(host.clone(), names as u64)),
        }
    }

    /// How many names in all health reports the rules do not declare.
    #[must_use]
    pub fn names_undeclared(&self) -> u64 {
        self.undeclared.lock().unwrap_or_else(PoisonError::into_inner).values().sum()
    }

    /// All counters now.
    #[must_use]
    pub fn figures(&self) -> ReconcileFigures {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        ReconcileFigures {
            decisions: read(&self.decisions),
            unchanged: read(&self.unchanged),
            transitions: read(&self.transitions),
            waits: read(&self.waits),
            errors: read(&self.errors),
            conflicts: read(&self.conflicts),
            actions_done: read(&self.actions_done),
            actions_failed: read(&self.actions_failed),
            late: read(&self.late),
            queued: read(&self.queued),
            running: read(&self.running),
        }
    }
}
