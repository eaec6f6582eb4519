//! The sweep: finds hosts whose event was lost.

use std::collections::HashMap;

use proto::MachineId;

use super::hosts::Hosts;

/// Hosts that one sweep compares, however large the site is.
pub(super) const BATCH_SIZE: usize = 500;
/// Sweeps after which even an unchanged host is evaluated: as a check of its timers, and to archive its journal.
pub(super) const MAX_IDLE_SWEEPS: u64 = 120;

/// Goes round all hosts, and knows which version of each was last evaluated.
pub(super) struct Sweep<H: Hosts> {
    /// The number of the sweep before each host's last evaluation, and its version then.
    evaluated: HashMap<MachineId, (u64, Option<H::Version>)>,
    cursor: String,
    number: u64,
}

impl<H: Hosts> Sweep<H> {
    pub(super) fn new() -> Self {
        Self { evaluated: HashMap::new(), cursor: String::new(), number: 0 }
    }

    /// An evaluation of a host begins.
    pub(super) fn evaluating(&mut self, host: &MachineId, hosts: &H) {
        self.evaluated.insert(host.clone(), (self.number, hosts.version(host)));
    }

    pub(super) fn remove(&mut self, host: &MachineId) {
        self.evaluated.remove(host);
    }

    /// Those of the next batch that need an evaluation.
    pub(super) fn next(&mut self, hosts: &H) -> Vec<MachineId> {
        let Some(mut batch) = hosts.next_batch(&mut self.cursor, BATCH_SIZE) else { return Vec::new() };
        self.number += 1;
        batch.retain(|host| {
            self.evaluated.get(host).is_none_or(|(number, version)| {
                *version != hosts.version(host) || self.number - number > MAX_IDLE_SWEEPS || hosts.is_ahead(host)
            })
        });
        // Every host needs one evaluation for its timers. Not at once: after an outage, its DPUs would count as silent.
        if self.number == 2 {
            let all = hosts.next_batch(&mut String::new(), usize::MAX).unwrap_or_default();
            batch.extend(all.into_iter().filter(|host| !self.evaluated.contains_key(host)));
        }
        batch
    }
}
