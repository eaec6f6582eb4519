//! The site's hosts, networks and pools in memory, exactly as the database has them, for everything that is read often.
//!
//! The database stays authoritative: writers note which machines they change; whoever commits for them reads those again
//! before, and publishes them here afterwards, before the next transaction begins. A crash in between loses nothing, as the
//! next start reads the database. Only the times of a DPU's last unchanged report and of a discovery image's last poll are
//! newer here than there.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    ops::Bound,
    sync::{
        Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard,
        atomic::{AtomicU64, Ordering},
    },
};

use proto::MachineId;
use types::Timestamp;

use super::{
    api_tokens::ApiTokens,
    changes::{ChangeLog, ChangedDpus},
    collection::Collection,
    hosts::CachedHosts,
    instance_users::Used,
    kept_answers::KeptAnswers,
    networks::Networks,
    pools::CachedPools,
    recent_hosts::HostCursor,
    rentals::Rented,
    stats::SiteStats,
};
use crate::{
    ambiguous_name::AmbiguousName,
    ids::{InstanceId, VpcId},
    records::{
        Address, AppliedReport, Deletion, ExtensionService, FormerRoute, HostRecord, IbPartition, MachineAddress,
        NamedItem, PoolId, PoolUsage, PublicAddress, Reservation, Tenant, VpcDns,
    },
    search::{KeyQuery, Query, Ranking},
};

/// Hosts or addresses that are taken under one lock, so that nobody waits long for it.
const BATCH_SIZE: usize = 256;
/// The same for a search, which reads much less of each.
const SEARCH_BATCH_SIZE: usize = 2_048;

/// Hosts and networks of the site.
#[derive(Debug, Default)]
pub struct SiteCache {
    pub(super) hosts: RwLock<CachedHosts>,
    pub(super) networks: RwLock<Networks>,
    pub(super) pools: RwLock<CachedPools>,
    /// Health reports by rack, in the order of their sources.
    pub racks: Collection<AppliedReport>,
    /// The versions of extension services, by id.
    pub services: Collection<ExtensionService>,
    /// InfiniBand partitions, by id.
    pub partitions: Collection<IbPartition>,
    /// Tenants, by name.
    pub tenants: Collection<Tenant>,
    /// Reservations, by name.
    pub reservations: Collection<Reservation>,
    /// Images and SSH keys, by tenant.
    pub items: Collection<NamedItem>,
    /// The name servers and domains of the VPCs that have their own, by id.
    pub vpc_dns: Collection<VpcDns>,
    /// The labels of VPCs as keys and values, by the VPC's id.
    pub vpc_labels: Collection<(String, String)>,
    /// The unfinished deletions of VPCs and security groups, by [`Deletion::name`].
    pub deletions: Collection<Deletion>,
    /// Public addresses, by tenant.
    pub public_addresses: Collection<PublicAddress>,
    /// Routes of public addresses whose end is not confirmed, by DPU.
    pub former_routes: Collection<FormerRoute>,
    /// API tokens.
    pub api_tokens: ApiTokens,
    /// Encoded answers to polls.
    pub answers: KeptAnswers,
    pub(super) changes: ChangeLog,
    /// Rises with each change.
    pub(super) revision: AtomicU64,
}

/// No host has this id or name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("there is no host `{0}`")]
pub struct UnknownHost(pub String);

impl SiteCache {
    pub(super) fn read(&self) -> RwLockReadGuard<'_, CachedHosts> {
        self.hosts.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn write(&self) -> RwLockWriteGuard<'_, CachedHosts> {
        self.hosts.write().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a VPC's own name servers and domain.
    pub fn dns_of(&self, vpc: VpcId) -> VpcDns {
        self.vpc_dns.get(&vpc.to_string()).pop().map(Arc::unwrap_or_clone).unwrap_or_default()
    }

    /// Returns true if the deletion of a VPC was accepted, and has not finished.
    pub fn is_deleting_vpc(&self, vpc: VpcId) -> bool {
        self.has_deletion(&Deletion::Vpc(vpc))
    }

    /// Returns the same for the security group with this stored name.
    pub fn is_deleting_group(&self, name: &str) -> bool {
        self.has_deletion(&Deletion::Group(name.to_owned()))
    }

    fn has_deletion(&self, deletion: &Deletion) -> bool {
        self.deletions.get(&deletion.name()).iter().any(|stored| **stored == *deletion)
    }

    /// Differs after each change. It rises just before the change can be read.
    pub fn revision(&self) -> u64 {
        self.revision.load(Ordering::Relaxed)
    }

    /// A host's record. Its DPUs' last reports can be older than they are, see [`SiteCache::current`].
    pub fn host(&self, id: &MachineId) -> Option<Arc<HostRecord>> {
        self.read().records.get(id).cloned()
    }

    /// The record of a DPU's host.
    pub fn host_of_dpu(&self, dpu: &MachineId) -> Option<Arc<HostRecord>> {
        self.host_with_revision(dpu).map(|(record, _)| record)
    }

    /// The same, with the revision of the site in which it last changed.
    pub fn host_with_revision(&self, dpu: &MachineId) -> Option<(Arc<HostRecord>, u64)> {
        self.read().dpus.get(dpu).map(|known| (Arc::clone(&known.host), known.revision))
    }

    /// A host's record, given its id or that of one of its DPUs.
    pub fn host_of(&self, machine: &MachineId) -> Option<Arc<HostRecord>> {
        self.host(machine).or_else(|| self.host_of_dpu(machine))
    }

    /// The same with the times of the last reports.
    pub fn current(&self, machine: &MachineId) -> Option<HostRecord> {
        // Under one lock: the time of a newer report must not be put on an older one.
        let known = self.read();
        let record = known.records.get(machine).or_else(|| Some(&known.dpus.get(machine)?.host))?;
        let mut record = HostRecord::clone(record);
        known.set_report_times(&mut record);
        Some(record)
    }

    /// The record of the host with this machine id, or otherwise with this name in any case, with the times of the last reports.
    pub fn find(&self, id_or_name: &str) -> Result<HostRecord, UnknownHost> {
        let is_host = |record: &HostRecord| {
            record.host.id.as_str() == id_or_name || record.host.name.eq_ignore_ascii_case(id_or_name)
        };
        let found = self.find_machine(id_or_name).filter(is_host);
        found.ok_or_else(|| UnknownHost(id_or_name.escape_default().to_string()))
    }

    /// The same, which can also be the id or name of one of its DPUs.
    pub fn find_machine(&self, id_or_name: &str) -> Option<HostRecord> {
        let by_id = id_or_name.parse().ok().and_then(|id| self.current(&id));
        by_id.or_else(|| self.current(&self.with_name(&id_or_name.to_ascii_lowercase())?))
    }

    /// [`SiteCache::find_machine`] where a host and a DPU are equally likely to be meant.
    ///
    /// # Errors
    /// If a host and a DPU have this name.
    pub fn find_one_machine(&self, id_or_name: &str) -> Result<Option<HostRecord>, AmbiguousName> {
        let name = id_or_name.to_ascii_lowercase();
        let host = self.read().by_name.get(&name).map(|named| (named.record.host.id.clone(), None));
        let dpu = self.read().dpu_named(&name).map(|(record, dpu)| (dpu.id.clone(), Some(record.host.name.clone())));
        AmbiguousName::check(id_or_name, "machine", host.into_iter().chain(dpu).collect(), |(id, its_host)| {
            (id.to_string(), its_host.as_ref().map_or_else(|| "the host".to_owned(), |host| format!("a DPU of {host}")))
        })?;
        Ok(self.find_machine(id_or_name))
    }

    /// The record of the host that has the DPU with this machine id or name, with the times of the last reports.
    pub fn find_by_dpu(&self, id_or_name: &str) -> Option<HostRecord> {
        let by_name = || self.read().dpu_named(&id_or_name.to_ascii_lowercase()).map(|(_, dpu)| dpu.id.clone());
        let dpu: MachineId = id_or_name.parse().ok().or_else(by_name)?;
        self.current(&dpu).filter(|record| record.dpu(&dpu).is_some())
    }

    /// The host that has this name, or otherwise a DPU with it.
    fn with_name(&self, name: &str) -> Option<MachineId> {
        let known = self.read();
        let of_dpu = || known.dpu_named(name).map(|(record, _)| record);
        known.by_name.get(name).map(|named| &named.record).or_else(of_dpu).map(|record| record.host.id.clone())
    }

    /// Whether a host or DPU has this name.
    pub fn has_name(&self, name: &str) -> bool {
        self.with_name(name).is_some()
    }

    /// Name of the machine that has an address, with its field, if it is one of the `wanted` ones.
    pub fn owner_of(&self, address: &MachineAddress, wanted: impl Fn(&MachineId) -> bool) -> Option<String> {
        let known = self.read();
        let HostRecord { host, dpus, .. } = &**known.with(address)?;
        let dpus = dpus.iter().map(|dpu| (&dpu.id, &dpu.name, dpu.addresses()));
        let mut machines = std::iter::once((&host.id, &host.name, host.addresses())).chain(dpus);
        machines.find_map(|(id, name, addresses)| {
            let (field, _) = addresses.into_iter().find(|(_, own)| own == address).filter(|_| wanted(id))?;
            Some(format!("{name} ({field})"))
        })
    }

    /// The record of the host that has a MAC or BMC address, itself or on one of its DPUs.
    pub fn host_with(&self, address: &MachineAddress) -> Option<Arc<HostRecord>> {
        let record = Arc::clone(self.read().with(address)?);
        let of_dpus = record.dpus.iter().flat_map(|dpu| dpu.addresses());
        let has_it = of_dpus.chain(record.host.addresses()).any(|(_, own)| own == *address);
        has_it.then_some(record)
    }

    /// Whether the BMC of a host or DPU has an address in this prefix.
    pub fn has_bmc_in(&self, prefix: ipnet::IpNet) -> bool {
        self.read().bmcs.has_between(prefix.network(), prefix.broadcast())
    }

    /// Returns the addresses of the BMCs of hosts and DPUs in this prefix, in order.
    pub(crate) fn bmcs_in(&self, prefix: ipnet::IpNet) -> Vec<IpAddr> {
        self.read().bmcs.between(prefix.network(), prefix.broadcast())
    }

    /// The records of all hosts, in any order. Their DPUs' last reports can be older than they are.
    pub fn all(&self) -> Vec<Arc<HostRecord>> {
        self.read().records.values().cloned().collect()
    }

    /// The same by name, from after this name on. They are taken as they are needed, so not all at the same time.
    pub fn after(&self, name: &str) -> impl Iterator<Item = Arc<HostRecord>> + use<'_> {
        let mut last = name.to_owned();
        let batches = std::iter::from_fn(move || {
            let known = self.read();
            let rest = known.by_name.range::<str, _>((Bound::Excluded(last.as_str()), Bound::Unbounded));
            let batch: Vec<_> = rest.take(BATCH_SIZE).map(|(_, named)| Arc::clone(&named.record)).collect();
            last.clone_from(&batch.last()?.host.name);
            Some(batch)
        });
        batches.flatten()
    }

    /// The host that has a query's MAC or id. These are unique and indexed, so no other host has to be looked at.
    pub fn indexed_host(&self, query: &Query) -> Option<Arc<HostRecord>> {
        // A name can look like a MAC.
        if self.has_name(query.text()) {
            return None;
        }
        let by_mac = || self.host_with(&MachineAddress::Mac(query.mac.clone()?));
        let by_instance = || self.host(&self.host_of_instance(query.instance?)?);
        query.text().parse().ok().and_then(|id| self.host_of(&id)).or_else(by_mac).or_else(by_instance)
    }

    /// Ranks the matches among a batch of hosts after this name. Returns the batch's last name, unless it is empty.
    pub fn search_after(&self, name: &str, query: &Query, ranking: &mut Ranking) -> Option<String> {
        let (query, known, mut last) = (KeyQuery::new(query), self.read(), None);
        let rest = known.by_name.range::<str, _>((Bound::Excluded(name), Bound::Unbounded));
        for (name, host) in rest.take(SEARCH_BATCH_SIZE) {
            if let Some(quality) = query.quality(&host.keys, &host.record) {
                ranking.add(quality, name, &host.record);
            }
            last = Some(name);
        }
        last.cloned()
    }

    /// The next hosts of an endless round over all, each at most once; `last` keeps the place.
    pub fn next_in_turn(&self, last: &mut String, limit: usize) -> Vec<MachineId> {
        let before = self.after("").take_while(|record| record.host.name <= *last);
        let hosts: Vec<_> = self.after(last).chain(before).take(limit).collect();
        *last = hosts.last().map(|record| record.host.name.clone()).unwrap_or_default();
        hosts.iter().map(|record| record.host.id.clone()).collect()
    }

    /// The host of an instance.
    pub fn host_of_instance(&self, id: InstanceId) -> Option<MachineId> {
        self.read().instances.get(&id).cloned()
    }

    /// Returns the host whose instance has a public address attached. This looks at all public addresses.
    pub fn host_of_public_address(&self, address: IpAddr) -> Option<Arc<HostRecord>> {
        let public = self.public_addresses.all().into_iter().find(|public| public.address == address)?;
        self.host(&self.host_of_instance(public.instance?)?)
    }

    /// The host whose instance holds an address.
    pub fn holder_of(&self, address: IpAddr) -> Option<Arc<HostRecord>> {
        self.host(&self.host_of_instance(self.address(address)?.owner.parse().ok()?)?)
    }

    /// The records of the hosts whose instances use something, and perhaps of others.
    pub fn hosts_using(&self, used: Used<'_>) -> Vec<Arc<HostRecord>> {
        let known = self.read();
        known.users.of(used).filter_map(|host| known.records.get(host).cloned()).collect()
    }

    /// Returns true if a tenant has a server with this name that is not being released.
    pub fn has_server(&self, tenant: &str, name: &str) -> bool {
        let known = self.read();
        let hosts = known.users.of_server_name(tenant, name);
        let mut servers = hosts.filter_map(|host| known.records.get(host)?.instance.as_ref());
        servers.any(|one| one.tenant == tenant && one.metadata.name == name && one.deletion_requested_at.is_none())
    }

    /// The DPUs whose configurations may have changed since the last call; `None` at the first call, when any may have.
    /// For a single consumer.
    pub fn take_changed_dpus(&self) -> Option<ChangedDpus> {
        let changes = self.changes.take()?;
        let vpcs = changes.affected_vpcs(&self.networks());
        let used = vpcs.into_iter().map(Used::Vpc).chain(changes.groups.iter().map(|group| Used::Group(group)));
        let mut wide = Vec::from_iter(changes.wide);
        for record in used.flat_map(|used| self.hosts_using(used)) {
            wide.extend(record.dpus.iter().map(|dpu| dpu.id.clone()));
        }
        Some(ChangedDpus { urgent: Vec::from_iter(changes.urgent), narrow: Vec::from_iter(changes.narrow), wide })
    }

    /// Returns the position after the last change of a host. Take it before you read the hosts.
    pub fn host_cursor(&self) -> HostCursor {
        self.read().recent.end()
    }

    /// Returns the hosts that were added, changed or deleted after `cursor`, once for each change. Returns `None` if there
    /// were too many changes, or if the cursor is another cache's.
    pub fn hosts_changed_since(&self, cursor: HostCursor) -> Option<Vec<MachineId>> {
        self.read().recent.since(cursor)
    }

    /// Takes only the [urgent](ChangedDpus::urgent) ones among them, for the same consumer.
    pub fn take_urgent_dpus(&self) -> Vec<MachineId> {
        Vec::from_iter(self.changes.take_urgent())
    }

    /// Returns what a tenant rents.
    pub fn rented_by(&self, tenant: &str) -> Rented {
        self.read().rentals.of(tenant)
    }

    /// The counts of the site, with the DPUs that have reported since then.
    pub fn stats(&self, since: Timestamp) -> SiteStats {
        SiteStats { pools: self.pool_usage(), ..self.read().stats(since) }
    }

    /// Returns how many hosts count against the limit for concurrent updates: those that have a slot, and those in a
    /// state for which `is_update` is true.
    pub fn hosts_updating_in(&self, is_update: &dyn Fn(&str) -> bool) -> u64 {
        self.read().updating(is_update)
    }

    fn pools(&self) -> RwLockReadGuard<'_, CachedPools> {
        self.pools.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// How much of each pool is in use.
    pub fn pool_usage(&self) -> BTreeMap<PoolId, PoolUsage> {
        self.pools().counts()
    }

    /// An address, if it is in use.
    pub fn address(&self, address: IpAddr) -> Option<Address> {
        self.pools().from(Bound::Included(address)).next().filter(|held| held.address == address)
    }

    /// The addresses in use, in their order. They are taken as they are needed, so not all at the same time.
    pub fn addresses(&self) -> impl Iterator<Item = Address> + use<'_> {
        self.addresses_after(None)
    }

    /// The same from after this address on.
    pub fn addresses_after(&self, address: Option<IpAddr>) -> impl Iterator<Item = Address> + use<'_> {
        let mut first = address.map_or(Bound::Unbounded, Bound::Excluded);
        let batches = std::iter::from_fn(move || {
            let batch: Vec<_> = self.pools().from(first).take(BATCH_SIZE).collect();
            first = Bound::Excluded(batch.last()?.address);
            Some(batch)
        });
        batches.flatten()
    }

    /// The health reports on a rack, by source.
    pub fn rack_reports(&self, rack: &str) -> Vec<AppliedReport> {
        self.racks.get(rack).into_iter().map(Arc::unwrap_or_clone).collect()
    }

    /// Copies of all extension services by name, the oldest version first.
    pub fn services(&self) -> Arc<Vec<ExtensionService>> {
        let mut all: Vec<_> = self.services.all().into_iter().map(Arc::unwrap_or_clone).collect();
        all.sort_by_cached_key(|service| (service.name.clone(), service.version.number()));
        Arc::new(all)
    }

    /// The records of the hosts that have open work orders, in any order.
    pub fn hosts_with_work(&self) -> Vec<Arc<HostRecord>> {
        let known = self.read();
        known.with_work.iter().filter_map(|host| known.records.get(host).cloned()).collect()
    }

    /// The records of the hosts with a DPU that runs a version which the site never assigned, in any order.
    pub fn hosts_with_fenced_dpus(&self) -> Vec<Arc<HostRecord>> {
        let known = self.read();
        known.with_fenced_dpu.iter().filter_map(|host| known.records.get(host).cloned()).collect()
    }

    /// Returns the records of the hosts that were given back as broken, in any order.
    pub fn hosts_with_reported_issues(&self) -> Vec<Arc<HostRecord>> {
        let known = self.read();
        known.with_reported_issue.iter().filter_map(|host| known.records.get(host).cloned()).collect()
    }

    /// Returns true if a host without an instance has the label `reserved` for this tenant.
    pub fn has_labelled_vacancy(&self, tenant: &str) -> bool {
        self.read().labelled_vacancies.contains_key(tenant)
    }

    /// Returns the records of the hosts that were granted a slot for an update or for periodic work, in any order.
    pub fn hosts_with_update_slots(&self) -> Vec<Arc<HostRecord>> {
        let known = self.read();
        known.with_update_slot.keys().filter_map(|host| known.records.get(host).cloned()).collect()
    }

    /// Ids of all hosts.
    pub fn host_ids(&self) -> Vec<MachineId> {
        self.read().records.keys().cloned().collect()
    }

    /// Records that a DPU has reported the same as last time.
    pub fn reported(&self, dpu: &str, now: Timestamp) {
        self.read().reported(dpu, now);
    }

    /// The DPUs that have reported, each with the time of its last report and its host's record.
    pub fn last_reports(&self) -> Vec<(MachineId, Timestamp, Arc<HostRecord>)> {
        self.read()
            .dpus
            .iter()
            .filter_map(|(dpu, known)| Some((dpu.clone(), known.reported_at()?, Arc::clone(&known.host))))
            .collect()
    }

    /// Records that a host's discovery image has asked for work. Any other id is ignored.
    pub fn polled(&self, host: &str, now: Timestamp) {
        let known = self.read();
        if let Some(polled) = known.polls.get(host) {
            polled.fetch_max(now.micros(), Ordering::Relaxed);
        } else if let Some(host) = known.records.get(host).map(|record| record.host.id.clone()) {
            drop(known);
            self.write().polls.insert(host, now.micros().into());
        }
    }

    /// The earliest among the last reports of a host's DPUs.
    pub fn oldest_report(&self, host: &MachineId) -> Option<Timestamp> {
        let known = self.read();
        known.records.get(host)?.dpus.iter().filter_map(|dpu| known.dpus.get(&dpu.id)?.reported_at()).min()
    }

    /// Sets the times of the last reports in a record from the database.
    pub fn set_report_times(&self, record: &mut HostRecord) {
        self.read().set_report_times(record);
    }

    /// VPCs and security groups. Writers wait while this is held.
    pub fn networks(&self) -> RwLockReadGuard<'_, Networks> {
        self.networks.read().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The reports on each rack, by source.
pub type RackReports = BTreeMap<String, Vec<AppliedReport>>;
