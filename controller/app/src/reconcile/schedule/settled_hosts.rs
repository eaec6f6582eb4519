//! The hosts that unchanged reports do not wake.

use std::time::{Duration, Instant};

use ahash::HashMap;
use proto::MachineId;
use store::DirtyHosts;

use super::outcome::Settled;

/// Each settled host, with the time of its decision. This is the only writer of the filter in [`DirtyHosts`], which
/// drops unchanged reports before they reach the scheduler.
#[derive(Debug)]
pub(super) struct SettledHosts {
    hosts: HashMap<MachineId, (Settled, Instant)>,
    filter: DirtyHosts,
}

/// The timers that watch for the silence of these hosts' DPUs end with the scheduler.
impl Drop for SettledHosts {
    fn drop(&mut self) {
        self.hosts.keys().for_each(|host| self.filter.settle(host, false));
    }
}

impl SettledHosts {
    pub(super) fn new(filter: DirtyHosts) -> Self {
        Self { hosts: HashMap::default(), filter }
    }

    pub(super) fn insert(&mut self, host: &MachineId, settled: Settled, now: Instant) {
        if settled != Settled::No {
            self.hosts.insert(host.clone(), (settled, now));
            self.filter.settle(host, true);
        }
    }

    pub(super) fn remove(&mut self, host: &MachineId) {
        if self.hosts.remove(host).is_some() {
            self.filter.settle(host, false);
        }
    }

    /// For a timer that is due only because a DPU might have fallen silent, and none has: the time until the next.
    pub(super) fn postponement(&self, host: &MachineId, silence: Duration, now: Instant) -> Option<Duration> {
        let &(Settled::Idle { max_silence, other_guard }, since) = self.hosts.get(host)? else { return None };
        let until_guard = other_guard.map_or(Duration::MAX, |guard| guard.saturating_sub(now.duration_since(since)));
        Some(max_silence.saturating_sub(silence).min(until_guard)).filter(|delay| !delay.is_zero())
    }
}
