//! Finds the instances that use a VPC, a security group or an extension service, without a look at all the others.

use std::collections::{BTreeSet, HashSet};

use fleet::{Instance, InstanceId, SecurityGroup, Used, Vpc, VpcId, used_by};
use proto::MachineId;
use sqlx::AssertSqlSafe;

use super::instances::read_instance;
use crate::{
    error::{Result, failed},
    sql::{CHUNK, Row, placeholders},
    writer::{Parts, Tx, TxConnection},
};

impl Tx {
    /// The instances that use something, oldest first.
    pub async fn instances_using(&mut self, used: Used<'_>) -> Result<Vec<Instance>> {
        self.instances_using_any(&[used]).await
    }

    /// The instances that use any of these, each once and oldest first. Each call reads all instances that the transaction
    /// has changed, so ask once for many things.
    pub async fn instances_using_any(&mut self, used: &[Used<'_>]) -> Result<Vec<Instance>> {
        let mut instances = match &self.inner {
            TxConnection::Own(_) => self.instances().await?,
            TxConnection::Shared(guard) => {
                // Memory does not have yet what this transaction has changed.
                let touched = self.touched.machines.iter().chain(&guard.touched_before().machines);
                let changed = touched.filter(|(_, parts)| parts.contains(Parts::INSTANCE));
                let changed: BTreeSet<MachineId> = changed.map(|(host, _)| host.clone()).collect();
                let known = used.iter().flat_map(|one| guard.cache().hosts_using(*one));
                let known = known.filter(|record| !changed.contains(&record.host.id));
                let mut instances: Vec<Instance> = known.filter_map(|record| record.instance.clone()).collect();
                instances.extend(self.instances_on(&Vec::from_iter(changed)).await?);
                instances
            }
        };
        let used: HashSet<Used<'_>> = used.iter().copied().collect();
        instances.retain(|instance| used_by(instance).any(|one| used.contains(&one)));
        instances.sort_by_key(|instance| (instance.created_at, instance.id));
        instances.dedup_by_key(|instance| instance.id);
        Ok(instances)
    }

    /// [`Tx::instance`] from memory where that is up to date, for writers that look at many.
    pub async fn cached_instance(&mut self, id: InstanceId) -> Result<Option<Instance>> {
        let host = self.cache.as_ref().and_then(|cache| cache.host_of_instance(id));
        match host.and_then(|host| self.unchanged(&host, Parts::INSTANCE)) {
            Some(record) => Ok(record.instance.clone()),
            None => self.instance(id).await,
        }
    }

    /// What the configurations of instances are made of: their VPCs with their peers, and their security groups. From
    /// memory where that is up to date.
    pub async fn networks_of(&mut self, instances: &[Instance]) -> Result<(Vec<Vpc>, Vec<SecurityGroup>)> {
        let own = instances.iter().flat_map(Instance::all_interfaces).map(|interface| interface.vpc);
        let own: BTreeSet<VpcId> = own.collect();
        let mut vpcs = self.cached_vpcs(own.iter().copied().collect()).await?;
        let of_vpcs = vpcs.iter().filter_map(|vpc| vpc.security_group.as_deref());
        let names: BTreeSet<&str> = of_vpcs.chain(instances.iter().filter_map(Instance::own_group)).collect();
        let mut groups = Vec::new();
        for name in names {
            match self.unchanged_group(name) {
                Some(group) => groups.push(group),
                None => groups.extend(self.security_group(name).await?),
            }
        }
        let peers: BTreeSet<VpcId> = vpcs.iter().flat_map(|vpc| &vpc.peers).copied().collect();
        let peers: Vec<VpcId> = peers.difference(&own).copied().collect();
        vpcs.extend(self.cached_vpcs(peers).await?);
        Ok((vpcs, groups))
    }

    async fn cached_vpcs(&mut self, ids: Vec<VpcId>) -> Result<Vec<Vpc>> {
        let (mut vpcs, mut changed) = (Vec::new(), Vec::new());
        for id in ids {
            match self.unchanged_vpc(id) {
                Some(vpc) => vpcs.push(vpc),
                None => changed.push(id),
            }
        }
        vpcs.extend(self.vpcs_by_id(&changed).await?);
        Ok(vpcs)
    }

    async fn instances_on(&mut self, hosts: &[MachineId]) -> Result<Vec<Instance>> {
        let mut rows = Vec::new();
        for some in hosts.chunks(CHUNK) {
            let text = format!("SELECT * FROM instances WHERE host_id IN ({})", placeholders(1, some.len()));
            let query = some.iter().fold(sqlx::query(AssertSqlSafe(text)), |query, host| query.bind(host.as_str()));
            rows.extend(query.fetch_all(&mut *self.inner).await.map_err(failed("reading instances"))?);
        }
        rows.iter().map(|row| read_instance(&Row(row))).collect()
    }
}
