//! What a transaction has changed. Only that is read again for the site in memory; the rest is taken from there.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use proto::{MachineId, MachineKind};

use super::{HostRecord, PoolChange, Tx, Vpc, commit_group::TxConnection, transaction::SharedTransaction};
use crate::{VpcId, VpcPrefixId};

bitflags::bitflags! {
    /// Parts of a [`HostRecord`] that are read separately.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
    pub(super) struct Parts: u16 {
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

/// What a transaction has changed.
#[derive(Debug, Default)]
pub(super) struct Touched {
    /// Hosts, or DPUs in place of their host.
    pub(super) machines: BTreeMap<MachineId, Parts>,
    pub(super) vpcs: BTreeSet<VpcId>,
    /// Names of security groups.
    pub(super) groups: BTreeSet<String>,
    /// Racks whose health reports have changed.
    pub(super) racks: BTreeSet<String>,
    /// Whether extension services have changed.
    pub(super) services: bool,
    /// Whether new versions of instances have become due.
    pub(super) renewals: bool,
    /// Numbers of the slices of those that are done.
    pub(super) renewed: Vec<i64>,
    /// Addresses and numbers, in order.
    pub(super) held: Vec<PoolChange>,
    /// Whether addresses or numbers of forgotten owners have changed.
    pub(super) forgotten: bool,
}

impl Touched {
    pub(super) fn append(&mut self, mut other: Self) {
        other.machines.into_iter().for_each(|(machine, parts)| self.add(machine, parts));
        self.vpcs.append(&mut other.vpcs);
        self.groups.append(&mut other.groups);
        self.racks.append(&mut other.racks);
        self.services |= other.services;
        self.renewals |= other.renewals;
        self.renewed.append(&mut other.renewed);
        self.held.append(&mut other.held);
        self.forgotten |= other.forgotten;
    }

    pub(super) fn add(&mut self, machine: MachineId, parts: Parts) {
        *self.machines.entry(machine).or_default() |= parts;
    }

    /// What has changed of a host and its DPUs.
    fn of(&self, record: &HostRecord) -> Parts {
        record.machines().filter_map(|machine| self.machines.get(machine).copied()).collect()
    }
}

impl Tx {
    /// For a writer, the record in memory of a host or a DPU's host, with the parts that the transaction has changed
    /// since. No other one can change it meanwhile.
    pub(super) fn remembered(&self, machine: &MachineId) -> Option<(Arc<HostRecord>, Parts)> {
        let TxConnection::Shared(seat) = &self.inner else { return None };
        let record = seat.cache().host_of(machine).filter(|_| self.logins.is_empty())?;
        let changed = self.touched.of(&record) | seat.touched_before().of(&record);
        (!changed.contains(Parts::MACHINES)).then_some((record, changed))
    }

    /// That record of a host, if these parts of it are up to date.
    pub(super) fn unchanged(&self, host: &MachineId, parts: Parts) -> Option<Arc<HostRecord>> {
        let (record, changed) = self.remembered(host)?;
        (record.host.id == *host && !changed.intersects(parts)).then_some(record)
    }

    /// Whether a writer finds a host exactly as this record from memory has it.
    pub fn is_current(&self, record: &Arc<HostRecord>) -> bool {
        self.unchanged(&record.host.id, Parts::all()).is_some_and(|known| Arc::ptr_eq(&known, record))
    }

    /// The VPCs of prefixes by name, if all are in memory and up to date.
    pub(super) fn unchanged_vpcs(&self, prefixes: &[VpcPrefixId]) -> Option<Vec<Vpc>> {
        let TxConnection::Shared(seat) = &self.inner else { return None };
        let is_changed =
            |vpc: &Vpc| [&self.touched, seat.touched_before()].iter().any(|all| all.vpcs.contains(&vpc.id));
        let networks = seat.cache().networks();
        let vpcs = prefixes.iter().map(|id| networks.vpc_of_prefix(*id).filter(|vpc| !is_changed(vpc)));
        let by_name: BTreeMap<_, _> = vpcs.map(|vpc| vpc.map(|vpc| (&vpc.name, vpc))).collect::<Option<_>>()?;
        Some(by_name.into_values().cloned().collect())
    }

    /// The VPCs that have a security group by name, if all in memory are up to date.
    pub(super) fn unchanged_vpcs_with_group(&self, group: &str) -> Option<Vec<Vpc>> {
        let TxConnection::Shared(seat) = &self.inner else { return None };
        (self.touched.vpcs.is_empty() && seat.touched_before().vpcs.is_empty()).then_some(())?;
        let networks = seat.cache().networks();
        let mut vpcs: Vec<_> = networks.vpcs().filter(|vpc| vpc.security_group.as_deref() == Some(group)).collect();
        vpcs.sort_by_key(|vpc| &vpc.name);
        Some(vpcs.into_iter().cloned().collect())
    }

    /// Hosts and DPUs that this transaction has changed.
    pub fn changed_machines(&self) -> Vec<MachineId> {
        self.touched.machines.keys().cloned().collect()
    }

    /// Hosts whose records this transaction has changed, or those of their DPUs. The reconciler has to decide them again.
    #[must_use]
    pub fn hosts_to_reconcile(&self) -> BTreeSet<MachineId> {
        let changed = self.touched.machines.iter().filter(|(_, parts)| !parts.is_empty());
        let host_of = |(machine, _): (&MachineId, _)| match machine.kind() {
            // A new DPU is not in memory yet, but has changed its host, too.
            MachineKind::Dpu => Some(self.cache.as_ref()?.host_of_dpu(machine)?.host.id.clone()),
            MachineKind::Host | MachineKind::PredictedHost => Some(machine.clone()),
        };
        changed.filter_map(host_of).collect()
    }

    /// The connection for a statement that changes any data of a host or DPU.
    pub(super) fn changing(&mut self, machine: &MachineId) -> &mut SharedTransaction {
        self.changing_only(machine, Parts::all())
    }

    /// The same for a statement that changes only these parts.
    pub(super) fn changing_only(&mut self, machine: &MachineId, parts: Parts) -> &mut SharedTransaction {
        self.touched.add(machine.clone(), parts);
        &mut self.inner
    }

    /// The same for what an owner was given: a host or DPU, an instance, a VPC.
    pub(super) fn changing_of(&mut self, owner: &str) -> &mut SharedTransaction {
        match owner.parse() {
            Ok(machine) => self.changing(&machine),
            Err(_) => &mut self.inner,
        }
    }

    /// The same for a VPC.
    pub(super) fn changing_vpc(&mut self, vpc: VpcId) -> &mut SharedTransaction {
        self.touched.vpcs.insert(vpc);
        &mut self.inner
    }

    /// The same for a security group.
    pub(super) fn changing_group(&mut self, name: &str) -> &mut SharedTransaction {
        self.touched.groups.insert(name.to_owned());
        &mut self.inner
    }
}
