//! How far the site is with each update, from what its hosts have proven and failed. Pure.

use std::collections::BTreeSet;

use fleet::{
    HostRecord,
    hardware::{FirmwareStops, Installed, Standing},
};

/// Updates are known here by their keys.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// A host has booted with each of these files, and could be rented.
    pub(crate) proven: BTreeSet<String>,
    pub(crate) stopped: FirmwareStops,
}

impl Progress {
    /// Begins with the stops that deleted hosts have left.
    pub(crate) fn new(stopped: FirmwareStops) -> Self {
        Self { proven: BTreeSet::new(), stopped }
    }

    pub(crate) fn add(&mut self, record: &HostRecord, standing: &Standing) {
        self.proven.extend(standing.reached.iter().cloned());
        if !standing.failed.is_empty() {
            for update in &standing.failed - &Standing::excused(record) {
                self.stopped.entry(update).or_default().insert(record.host.name.clone());
            }
        }
    }

    /// Names the hosts whose failures stop a component's update. A stop without a file holds for all files of its version.
    pub(crate) fn stopped_by(&self, component: &Installed) -> Option<&BTreeSet<String>> {
        if self.stopped.is_empty() {
            return None;
        }
        self.stopped.get(&component.key()).or_else(|| self.stopped.get(&component.update()))
    }
}
