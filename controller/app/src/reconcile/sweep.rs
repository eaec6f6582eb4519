//! The sweep: finds hosts whose event was lost. For the reconciler alone.

use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};

use proto::MachineId;

use crate::store::{HostRecord, SiteCache};

/// Hosts that one sweep compares, however large the site is.
const AT_ONCE: usize = 500;
/// Sweeps after which even an unchanged host is evaluated: as a check of its timers, and to archive its journal.
const LONGEST_REST: u64 = 120;

/// Goes round all hosts, and knows what each was last evaluated with.
#[derive(Debug, Default)]
pub(super) struct Sweep {
    /// The number of the sweep before each host's last evaluation, and its record then.
    evaluated: HashMap<MachineId, (u64, Weak<HostRecord>)>,
    /// Name of the host at which the last sweep ended.
    ended_at: String,
    number: u64,
}

impl Sweep {
    /// An evaluation of a host begins.
    pub(super) fn evaluating(&mut self, host: &MachineId, record: Option<&Arc<HostRecord>>) {
        self.evaluated.insert(host.clone(), (self.number, record.map_or_else(Weak::new, Arc::downgrade)));
    }

    /// A host is deleted.
    pub(super) fn forget(&mut self, host: &MachineId) {
        self.evaluated.remove(host);
    }

    /// Those of the next hosts in turn that need an evaluation.
    pub(super) fn next(&mut self, site: &SiteCache) -> Vec<MachineId> {
        self.number += 1;
        let mut hosts = site.next_in_turn(&mut self.ended_at, AT_ONCE);
        hosts.retain(|host| {
            self.evaluated.get(host).is_none_or(|(number, record)| {
                // Each change replaces the record.
                let is_same = site.host(host).is_some_and(|present| Arc::as_ptr(&present) == record.as_ptr());
                !is_same || self.number - number > LONGEST_REST
            })
        });
        // Every host needs one evaluation for its timers. Not at once: after an outage, its DPUs would count as silent.
        if self.number == 2 {
            hosts.extend(site.host_ids().into_iter().filter(|host| !self.evaluated.contains_key(host)));
        }
        hosts
    }
}
