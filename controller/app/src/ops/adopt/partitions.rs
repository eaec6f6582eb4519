//! Finds the InfiniBand partitions of a reported instance. Its config names their ids, and the fabric shows their keys.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use fleet::{
    IbPartition, IbPartitionId, Used,
    infiniband::{Membership, Standing, partition_of},
    network::Claims,
};
use proto::{ConfigVersion, forge};
use types::infiniband::PKey;

use super::adoption::{Adoption, refusal};
use crate::{
    infiniband::{freed_keys, keys_by_port, next_key},
    interlocks::Served,
    ops::{
        error::OpError,
        infiniband::{asks_for, change_ports},
    },
};

impl Adoption<'_> {
    /// Makes the partitions that the database lacks. It refuses unless each port would keep the key that it has.
    pub(super) async fn restore_partitions(&mut self) -> Result<(), OpError> {
        let mut known = self.tx.partitions().await?;
        for (id, keys) in self.keys_by_partition().await? {
            let key = keys.first().copied();
            if keys.len() > 1 {
                return Err(refusal(format!(
                    "its ports in the InfiniBand partition {id} have several keys. If adapters have moved since the backup, \
                     resume with `--force`, name them with `sitectl host accept-parts --port`, and adopt again"
                )));
            }
            if let Some(stored) = known.iter().find(|partition| partition.id == id) {
                let is_own = stored.tenant == self.reported.tenant && !stored.is_terminating;
                if !is_own || key.is_some_and(|key| key != stored.pkey) {
                    let name = &stored.metadata.name;
                    return Err(refusal(format!(
                        "the InfiniBand partition `{name}` is not the one that its ports are in"
                    )));
                }
                if stored.metadata.name == recovered_name(stored.pkey) {
                    self.lost.push(lost_name(stored.pkey));
                }
                continue;
            }
            let key = match key.or_else(|| self.key_of_other_members(id)) {
                Some(key) => key,
                None => self.new_key(id, &known).await?,
            };
            if let Some(place) = known.iter().position(|partition| partition.pkey == key) {
                self.remove_former_partition(&known.remove(place)).await?;
            }
            let metadata = forge::Metadata { name: recovered_name(key), ..Default::default() };
            self.steps.push(format!("makes its InfiniBand partition again, as `{}`", metadata.name));
            self.lost.push(lost_name(key));
            let version = ConfigVersion::first(self.now.micros());
            let partition = IbPartition::new(id, self.reported.tenant.clone(), key, metadata, version);
            self.tx.put_partition(&partition).await?;
            known.push(partition);
        }
        Ok(())
    }

    /// Removes the partition that the backup has for the key of a later one. A key is only given out again once its partition is
    /// gone. Deleting it in the usual way would never end, because that waits until no port has the key.
    async fn remove_former_partition(&mut self, former: &IbPartition) -> Result<(), OpError> {
        let key = former.pkey;
        let name = &former.metadata.name;
        let tenant = &former.tenant;
        let holder = format!("the InfiniBand key {key} belongs to partition `{name}` of {tenant}");
        let mut reports = self.reports.values().flatten();
        if let Some(member) = reports.find(|other| asks_for(&other.config, former.id)) {
            return Err(refusal(format!(
                "{holder}, which the running instance {} uses. If adapters have moved since the backup, resume with `--force`, \
                 name them with `sitectl host accept-parts --port`, and adopt again",
                member.id
            )));
        }
        let stored = self.tx.instances_using(Used::Tenant(tenant)).await?;
        let mut lasting = stored.iter().filter(|instance| instance.deletion_requested_at.is_none());
        if let Some(member) = lasting.find(|instance| asks_for(&instance.config, former.id)) {
            return Err(refusal(format!(
                "{holder}, which the backup has for instance {}. If that has ended, delete it again. Otherwise run `sitectl \
                 instance update {} --ib none`. Then adopt again. If it uses that key today, give it `{}` right \
                 after that, since it has no InfiniBand in between unless the site is paused",
                member.id_and_name(),
                member.id,
                recovered_name(key)
            )));
        }
        self.tx.remove_partition(former.id).await?;
        self.tx.tell_tenant(tenant, format!("partition {name} had been deleted, and is removed again"));
        self.steps.push(format!("removes partition `{name}` of {tenant}, which has been deleted since the backup"));
        Ok(())
    }

    /// Assigns each port of the stored instance the partition whose key it has already. The driver does so only if the rules
    /// call the host a member, and would take the key from a port without an assignment while they give no answer.
    pub(super) async fn keep_memberships(&mut self) -> Result<(), OpError> {
        let record = self.tx.host_record(&self.reported.host).await?;
        let standing = Standing::of(&record, self.ops.queries.switches());
        let Some(standing) = standing.filter(|one| !one.is_cut_off && !one.asked.is_empty()) else { return Ok(()) };
        let Some(on_ports) = self.keys_on_ports() else { return Ok(()) };
        let partitions = self.tx.partitions().await?;
        let now = self.now;
        change_ports(self.tx, &record.host.id, |host| {
            for port in host.ports.iter_mut().filter(|port| !port.place.is_in_doubt()) {
                let asked = partitions.iter().find(|partition| standing.asked.get(&port.guid) == Some(&partition.id));
                if let Some(partition) = asked
                    && on_ports.get(&port.guid.number()).is_some_and(|keys| keys.contains(&partition.pkey))
                {
                    port.want(Some(Membership::of(partition)), now);
                }
            }
        })
        .await
    }

    /// Returns the keys of the pool that the fabric shows on each port, or `None` if it has not been read completely.
    fn keys_on_ports(&self) -> Option<HashMap<u64, Vec<PKey>>> {
        let pool = self.ops.queries.switches().fabric.as_ref()?.pool;
        Some(keys_by_port(&*self.ops.fabric.last_complete_report()?, pool))
    }

    /// Returns the key that the fabric shows on a port of any other reported instance in a partition.
    fn key_of_other_members(&self, partition: IbPartitionId) -> Option<PKey> {
        let switches = self.ops.queries.switches();
        let on_ports = self.keys_on_ports()?;
        self.reports.values().flatten().find_map(|other| {
            let record = self.cache.host(&other.host)?;
            let standing = Standing::of(&record, switches)?;
            let interfaces = &other.config.infiniband.as_ref()?.ib_interfaces;
            let members = interfaces.iter().filter(|interface| partition_of(interface) == Some(partition));
            let mut ports = members.filter_map(|interface| standing.stored.named_by(interface));
            ports.find_map(|port| on_ports.get(&port.guid.number())?.first().copied())
        })
    }

    /// Returns a free key for a partition whose former key the host's quarantine has taken from its ports.
    async fn new_key(&mut self, partition: IbPartitionId, known: &[IbPartition]) -> Result<PKey, OpError> {
        let record = self.tx.host_record(&self.reported.host).await?;
        // A quarantine that was cleared while the DPUs were fenced has taken the key, too.
        let was_quarantined = record.dpus.iter().any(|dpu| Served::before_quarantine(&record, &dpu.id).is_some());
        if !record.is_quarantined() && !was_quarantined && self.reported.quarantine.is_none() {
            return Err(refusal(format!(
                "no port shows the key of its InfiniBand partition {partition}: adopt another member first. If it has \
                 none, quarantine the host, so that the partition gets a new key"
            )));
        }
        let claims = Claims::from_iter(self.ops.fabric.claims_with(known));
        let pool = self.ops.fabric_settings()?.pool;
        let key = next_key(pool, &claims, &freed_keys(self.tx).await?);
        let key = key.ok_or_else(|| refusal(format!("all InfiniBand keys from {pool} are in use")))?;
        self.steps.push(format!("gives its InfiniBand partition the free key {key}, since its ports have none"));
        Ok(key)
    }

    /// Returns the keys that the fabric shows on the ports of each partition that the instance asks for.
    async fn keys_by_partition(&mut self) -> Result<BTreeMap<IbPartitionId, BTreeSet<PKey>>, OpError> {
        let mut keys: BTreeMap<IbPartitionId, BTreeSet<PKey>> = BTreeMap::new();
        let interfaces = self.reported.config.infiniband.as_ref().map_or(&[][..], |wishes| &wishes.ib_interfaces);
        let switches = self.ops.queries.switches();
        let record = self.tx.host_record(&self.reported.host).await?;
        let Some(standing) = Standing::of(&record, switches).filter(|_| !interfaces.is_empty()) else {
            return Ok(keys);
        };
        let on_ports = self.keys_on_ports();
        let on_ports = on_ports.ok_or_else(|| refusal("InfiniBand has not been read yet: see `sitectl ib status`"))?;
        for interface in interfaces {
            let id = partition_of(interface).ok_or_else(|| refusal("an InfiniBand interface names no partition"))?;
            let port = standing.stored.named_by(interface).filter(|port| port.taken_by.is_none());
            let port = port.ok_or_else(|| refusal("the backup lacks an InfiniBand port that the instance uses"))?;
            keys.entry(id).or_default().extend(on_ports.get(&port.guid.number()).into_iter().flatten());
        }
        Ok(keys)
    }
}

/// Returns the name that a partition gets when an adoption makes it again.
fn recovered_name(key: PKey) -> String {
    format!("recovered-{key}")
}

/// Words what each member's tenant is told of such a partition.
fn lost_name(key: PKey) -> String {
    format!("the name and labels of the partition that is now `{}`", recovered_name(key))
}
