//! Notes what a transaction changes, and tells what it can still take from the cache.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fleet::{HostRecord, SecurityGroup, Vpc, VpcId, VpcPrefixId};
use proto::{MachineId, MachineKind};

use super::{
    touched::Parts,
    tx::{Tx, TxConnection},
};
use crate::sql::SharedTransaction;

impl Tx {
    /// For a writer, the record in memory of a host or a DPU's host, with the parts that the transaction has changed
    /// since. No other one can change it meanwhile.
    pub(crate) fn cached_record(&self, machine: &MachineId) -> Option<(Arc<HostRecord>, Parts)> {
        let TxConnection::Shared(guard) = &self.inner else { return None };
        let record = guard.cache().host_of(machine).filter(|_| self.logins.is_empty())?;
        let changed = self.touched.of(&record) | guard.touched_before().of(&record);
        (!changed.contains(Parts::MACHINES)).then_some((record, changed))
    }

    /// That record of a host, if these parts of it are up to date.
    pub(crate) fn unchanged(&self, host: &MachineId, parts: Parts) -> Option<Arc<HostRecord>> {
        let (record, changed) = self.cached_record(host)?;
        (record.host.id == *host && !changed.intersects(parts)).then_some(record)
    }

    /// Whether a writer finds a host exactly as this record from memory has it.
    pub fn is_current(&self, record: &Arc<HostRecord>) -> bool {
        self.unchanged(&record.host.id, Parts::all()).is_some_and(|known| Arc::ptr_eq(&known, record))
    }

    /// The VPCs of prefixes by name, if all are in memory and up to date.
    pub(crate) fn unchanged_vpcs(&self, prefixes: &[VpcPrefixId]) -> Option<Vec<Vpc>> {
        let TxConnection::Shared(guard) = &self.inner else { return None };
        let is_changed =
            |vpc: &Vpc| [&self.touched, guard.touched_before()].iter().any(|all| all.vpcs.contains(&vpc.id));
        let networks = guard.cache().networks();
        let vpcs = prefixes.iter().map(|id| networks.vpc_of_prefix(*id).filter(|vpc| !is_changed(vpc)));
        let by_name: BTreeMap<_, _> = vpcs.map(|vpc| vpc.map(|vpc| (&vpc.name, vpc))).collect::<Option<_>>()?;
        Some(by_name.into_values().cloned().collect())
    }

    /// A VPC, if it is in memory and up to date.
    pub(crate) fn unchanged_vpc(&self, id: VpcId) -> Option<Vpc> {
        let TxConnection::Shared(guard) = &self.inner else { return None };
        [&self.touched, guard.touched_before()].iter().all(|all| !all.vpcs.contains(&id)).then_some(())?;
        let networks = guard.cache().networks();
        networks.vpc(id).cloned()
    }

    /// A security group, if it is in memory and up to date.
    pub(crate) fn unchanged_group(&self, name: &str) -> Option<SecurityGroup> {
        let TxConnection::Shared(guard) = &self.inner else { return None };
        [&self.touched, guard.touched_before()].iter().all(|all| !all.groups.contains(name)).then_some(())?;
        let networks = guard.cache().networks();
        networks.group(name).cloned()
    }

    /// The VPCs that have a security group by name, if all in memory are up to date.
    pub(crate) fn unchanged_vpcs_with_group(&self, group: &str) -> Option<Vec<Vpc>> {
        let TxConnection::Shared(guard) = &self.inner else { return None };
        (self.touched.vpcs.is_empty() && guard.touched_before().vpcs.is_empty()).then_some(())?;
        let networks = guard.cache().networks();
        let mut vpcs: Vec<_> = networks.vpcs().filter(|vpc| vpc.security_group.as_deref() == Some(group)).collect();
        vpcs.sort_by_key(|vpc| &vpc.name);
        Some(vpcs.into_iter().cloned().collect())
    }

    /// Returns true if it has written a login, or anything that is cached. Notes of the site are not.
    #[must_use]
    pub fn has_changed_records(&self) -> bool {
        !self.touched.is_empty() || !self.logins.is_empty()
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
    pub(crate) fn changing(&mut self, machine: &MachineId) -> &mut SharedTransaction {
        self.changing_only(machine, Parts::all())
    }

    /// The same for a statement that changes only these parts.
    pub(crate) fn changing_only(&mut self, machine: &MachineId, parts: Parts) -> &mut SharedTransaction {
        self.touched.add(machine.clone(), parts);
        &mut self.inner
    }

    /// The same for what an owner was given: a host or DPU, an instance, a VPC.
    pub(crate) fn changing_of(&mut self, owner: &str) -> &mut SharedTransaction {
        match owner.parse() {
            Ok(machine) => self.changing(&machine),
            Err(_) => &mut self.inner,
        }
    }

    /// The same for a VPC.
    pub(crate) fn changing_vpc(&mut self, vpc: VpcId) -> &mut SharedTransaction {
        self.touched.vpcs.insert(vpc);
        &mut self.inner
    }

    /// The same for a security group.
    pub(crate) fn changing_group(&mut self, name: &str) -> &mut SharedTransaction {
        self.touched.groups.insert(name.to_owned());
        &mut self.inner
    }

    /// The connection for a statement that changes addresses or numbers of forgotten owners, or of this one, who is being
    /// forgotten or comes back.
    pub(crate) fn changing_forgotten(&mut self, owner: Option<&str>) -> &mut SharedTransaction {
        self.touched.forgotten = true;
        self.changing_of(owner.unwrap_or_default())
    }

    /// The connection for a statement that ends one batch of due renewals, or otherwise changes any.
    pub(crate) fn changing_renewals(&mut self, ended: Option<i64>) -> &mut SharedTransaction {
        self.touched.renewals |= ended.is_none();
        self.touched.renewed.extend(ended);
        &mut self.inner
    }
}
