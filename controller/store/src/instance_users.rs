//! Finds the instances that use a VPC, a security group or an extension service, without a look at all the others.

use std::collections::BTreeSet;

use ahash::{HashMap, HashSet};
use proto::MachineId;
use sqlx::AssertSqlSafe;

use super::{
    Instance, Parts, Result, Tx,
    commit_group::TxConnection,
    error::failed,
    instances::read_instance,
    known_hosts::hash_of,
    many::{CHUNK, places},
    row::Row,
};
use crate::{ExtensionServiceId, InstanceId, VpcId};

/// Something that instances use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Used<'a> {
    /// By a current, former or future interface.
    Vpc(VpcId),
    /// As their own, instead of their VPCs' groups.
    Group(&'a str),
    /// In any version, unless they have removed it.
    Service(ExtensionServiceId),
}

fn used_by(instance: &Instance) -> impl Iterator<Item = Used<'_>> {
    let vpcs = instance.all_interfaces().map(|interface| Used::Vpc(interface.vpc));
    let group = instance.own_group();
    let services = instance.services.iter().flat_map(|all| &all.wanted).map(|service| Used::Service(service.id));
    vpcs.chain(group.map(Used::Group)).chain(services)
}

/// Hosts by the hash of what their instances use.
#[derive(Debug, Default)]
pub(super) struct InstanceUsers(HashMap<u64, HashSet<MachineId>>);

impl InstanceUsers {
    pub(super) fn replace(&mut self, host: &MachineId, former: Option<&Instance>, new: Option<&Instance>) {
        let [former, new] = [former, new].map(|instance| move || instance.into_iter().flat_map(used_by));
        if former().eq(new()) {
            return;
        }
        for hash in former().map(hash_of) {
            if self.0.get_mut(&hash).is_some_and(|hosts| hosts.remove(host) && hosts.is_empty()) {
                self.0.remove(&hash);
            }
        }
        for hash in new().map(hash_of) {
            self.0.entry(hash).or_default().insert(host.clone());
        }
    }

    /// The hosts of all instances that use it, and perhaps others.
    pub(super) fn of(&self, used: Used<'_>) -> impl Iterator<Item = &MachineId> {
        self.0.get(&hash_of(used)).into_iter().flatten()
    }
}

impl Tx {
    /// The instances that use something, oldest first.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn instances_using(&mut self, used: Used<'_>) -> Result<Vec<Instance>> {
        let mut instances = match &self.inner {
            TxConnection::Own(_) => self.instances().await?,
            TxConnection::Shared(seat) => {
                // Memory does not have yet what this transaction has changed.
                let touched = self.touched.machines.iter().chain(&seat.touched_before().machines);
                let changed = touched.filter(|(_, parts)| parts.contains(Parts::INSTANCE));
                let changed: BTreeSet<MachineId> = changed.map(|(host, _)| host.clone()).collect();
                let known = seat.cache().hosts_using(used);
                let known = known.iter().filter(|record| !changed.contains(&record.host.id));
                let mut instances: Vec<Instance> = known.filter_map(|record| record.instance.clone()).collect();
                instances.extend(self.instances_on(&Vec::from_iter(changed)).await?);
                instances
            }
        };
        instances.retain(|instance| used_by(instance).any(|one| one == used));
        instances.sort_by_key(|instance| (instance.created_at, instance.id));
        Ok(instances)
    }

    /// [`Tx::instance`] from memory where that is up to date, for writers that look at many.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn remembered_instance(&mut self, id: InstanceId) -> Result<Option<Instance>> {
        let host = self.cache.as_ref().and_then(|cache| cache.host_of_instance(id));
        match host.and_then(|host| self.unchanged(&host, Parts::INSTANCE)) {
            Some(record) => Ok(record.instance.clone()),
            None => self.instance(id).await,
        }
    }

    async fn instances_on(&mut self, hosts: &[MachineId]) -> Result<Vec<Instance>> {
        let mut rows = Vec::new();
        for some in hosts.chunks(CHUNK) {
            let text = format!("SELECT * FROM instances WHERE host_id IN ({})", places(1, some.len()));
            let query = some.iter().fold(sqlx::query(AssertSqlSafe(text)), |query, host| query.bind(host.as_str()));
            rows.extend(query.fetch_all(&mut *self.inner).await.map_err(failed("reading instances"))?);
        }
        rows.iter().map(|row| read_instance(&Row(row))).collect()
    }
}
