//! What a transaction has changed. Only that is read again for the site in memory; the rest is taken from there.

use std::collections::{BTreeMap, BTreeSet};

use fleet::{HostRecord, PoolChange, VpcId};
use proto::MachineId;

bitflags::bitflags! {
    /// Parts of a [`HostRecord`] that are read separately.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
    pub(crate) struct Parts: u16 {
        /// Which machines there are, with their BMCs. If that changes, everything is read.
        const MACHINES = 1;
        /// The host's desired network, quarantine and labels.
        const NETWORK = 1 << 1;
        const LIFE = 1 << 2;
        const OBSERVATIONS = 1 << 3;
        const HEALTH = 1 << 4;
        const EVENTS = 1 << 5;
        const FINDINGS = 1 << 6;
        const INSTANCE = 1 << 7;
        const REQUESTS = 1 << 8;
        /// Actions, and work orders, which contain theirs.
        const JOURNAL = 1 << 9;
    }
}

/// The name of a cached table, and a key in it.
pub(super) type RowKey = (&'static str, String);

/// What a transaction has changed.
#[derive(Debug, Default)]
pub(crate) struct Touched {
    /// Hosts, or DPUs in place of their host.
    pub(crate) machines: BTreeMap<MachineId, Parts>,
    pub(crate) vpcs: BTreeSet<VpcId>,
    /// Names of security groups.
    pub(crate) groups: BTreeSet<String>,
    /// Rows of cached tables.
    pub(super) rows: BTreeSet<RowKey>,
    /// Whether new versions of instances have become due.
    pub(super) renewals: bool,
    /// Numbers of the batches of those that are done.
    pub(super) renewed: Vec<i64>,
    /// Addresses and numbers, in order.
    pub(crate) held: Vec<PoolChange>,
    /// Whether addresses or numbers of forgotten owners have changed.
    pub(super) forgotten: bool,
}

impl Touched {
    pub(crate) fn append(&mut self, mut other: Self) {
        other.machines.into_iter().for_each(|(machine, parts)| self.add(machine, parts));
        self.vpcs.append(&mut other.vpcs);
        self.groups.append(&mut other.groups);
        self.rows.append(&mut other.rows);
        self.renewals |= other.renewals;
        self.renewed.append(&mut other.renewed);
        self.held.append(&mut other.held);
        self.forgotten |= other.forgotten;
    }

    pub(crate) fn add(&mut self, machine: MachineId, parts: Parts) {
        *self.machines.entry(machine).or_default() |= parts;
    }

    pub(super) fn is_empty(&self) -> bool {
        let has_records = !self.machines.is_empty() || !self.vpcs.is_empty() || !self.groups.is_empty();
        let has_renewals = self.renewals || !self.renewed.is_empty();
        !has_records && !has_renewals && self.rows.is_empty() && self.held.is_empty() && !self.forgotten
    }

    /// What has changed of a host and its DPUs.
    pub(super) fn of(&self, record: &HostRecord) -> Parts {
        record.machines().filter_map(|machine| self.machines.get(machine).copied()).collect()
    }
}
