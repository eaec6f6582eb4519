//! Keeps the [`SiteCache`] equal to the database: fills it once, and publishes what transactions change.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
};

use fleet::{Address, CacheWriter, HostRecord, PoolChange, SiteCache, SiteStats, SiteUpdate, Vpc, VpcId};
use proto::MachineId;
use types::Timestamp;

use super::{
    cached_table::{ChangedRows, Compared},
    commit_group::WritePermit,
    handle::Store,
    touched::Parts,
    tx::Tx,
};
use crate::error::Result;

/// Hosts with their records; `None` for those that are not in the database.
type StoredHosts = Vec<(MachineId, Option<Arc<HostRecord>>)>;

/// Hosts that one check compares.
const CHECK_BATCH_SIZE: usize = 50;

impl Store {
    /// The site in memory. Call it before a write transaction, not within one.
    ///
    /// # Errors
    /// If it is not filled yet and the database fails.
    pub async fn cached(&self) -> Result<Arc<SiteCache>> {
        match self.cached_now() {
            Some(cache) => Ok(cache),
            None => self.cache_writer().await.map(|cache| cache.reader()),
        }
    }

    /// The same with the right to change it.
    pub(crate) async fn cache_writer(&self) -> Result<Arc<CacheWriter>> {
        match self.valid_cache() {
            Some(cache) => Ok(cache),
            // In a box, or every call that reads the site would carry room for this.
            None => Box::pin(async { self.cached_for_writer(&mut self.write_permit().await?).await }).await,
        }
    }

    /// The same for a writer whose turn it is: no other one can commit meanwhile.
    pub(crate) async fn cached_for_writer(&self, _permit: &mut WritePermit) -> Result<Arc<CacheWriter>> {
        if let Some(cache) = self.valid_cache() {
            return Ok(cache);
        }
        let cache = Arc::new(self.read_site().await?);
        self.cache.store(Some(Arc::clone(&cache)));
        Ok(cache)
    }

    /// The site in memory, unless it has to be read first.
    pub fn cached_now(&self) -> Option<Arc<SiteCache>> {
        self.cache.load().as_ref().filter(|cache| !cache.is_invalid()).map(|cache| cache.reader())
    }

    fn valid_cache(&self) -> Option<Arc<CacheWriter>> {
        self.cache.load_full().filter(|cache| !cache.is_invalid())
    }

    /// Has the site read again: another process may have changed the database.
    pub(crate) fn clear_cache(&self) {
        self.cache.store(None);
    }

    /// Compares some hosts in memory, their addresses, and the VPCs and security groups of their instances, with the
    /// database, which is right if they differ. Each call compares others, and all of the cached tables. Returns how many
    /// differed.
    pub async fn check_cache(&self) -> Result<usize> {
        // Writers do not wait while whole tables are read, so what differs then is compared again in their absence.
        let site = self.cached().await?;
        let suspects = self.read().await?.changed_rows(&site, Compared::All).await?.keys;
        let mut permit = self.write_permit().await?;
        let cache = self.cached_for_writer(&mut permit).await?;
        let (mut tx, sample) = (self.read().await?, cache.next_to_check(CHECK_BATCH_SIZE));
        let rows = tx.changed_rows(&cache, Compared::Only(&suspects)).await?;
        let hosts = tx.differences(&cache, &sample).await?;
        let addresses = tx.differing_addresses(&cache, &sample).await?;
        let mut stored = SiteUpdate { hosts, ..tx.differing_networks(&cache, &sample).await? };
        if !addresses.is_empty() {
            stored.held =
                addresses.iter().cloned().map(PoolChange::Claimed).chain([tx.all_forgotten().await?]).collect();
        }
        drop(tx);
        let hosts: Vec<_> = stored.hosts.iter().map(|(host, _)| host.clone()).collect();
        let vpcs: Vec<_> = stored.vpcs.iter().map(|(vpc, _)| *vpc).collect();
        let groups: Vec<_> = stored.groups.iter().map(|(group, _)| group.clone()).collect();
        let differing = hosts.len() + vpcs.len() + groups.len() + addresses.len() + rows.keys.len();
        if differing == 0 {
            return Ok(0);
        }
        let names = hosts.iter().map(MachineId::as_str).collect::<Vec<_>>();
        // Without the keys, among which are the hashes of tokens.
        let tables: BTreeSet<_> = rows.keys.iter().map(|(table, _)| *table).collect();
        tracing::error!(hosts = ?names, ?vpcs, ?groups, ?addresses, ?tables, "these differed from the database, and were read again");
        (0..differing).for_each(|_| self.load.count_difference());
        cache.publish(stored, Timestamp::now());
        rows.publish(&cache);
        drop(permit);
        // So that standbys read them again, too.
        let mut tx = self.write().await?;
        hosts.into_iter().for_each(|host| tx.touched.add(host, Parts::all()));
        tx.touched.vpcs.extend(vpcs);
        tx.touched.groups.extend(groups);
        tx.commit().await?;
        Ok(differing)
    }

    async fn read_site(&self) -> Result<CacheWriter> {
        let mut tx = self.read().await?;
        let cache = tx.hosts_and_vpcs().await?;
        tx.complete(&cache).await?;
        Ok(cache)
    }
}

pub(crate) fn stored(record: HostRecord) -> (MachineId, Option<Arc<HostRecord>>) {
    (record.host.id.clone(), Some(Arc::new(record)))
}

impl Tx {
    /// Reads the part of the site that takes long.
    pub(crate) async fn hosts_and_vpcs(&mut self) -> Result<CacheWriter> {
        let vpcs = self.vpcs().await?.into_iter().map(|vpc| (vpc.id, Some(vpc))).collect();
        let hosts = self.all_records().await?.into_iter().map(stored).collect();
        let held = self.unsorted_addresses().await?.into_iter().map(PoolChange::Claimed).collect();
        let cache = CacheWriter::default();
        cache.publish(SiteUpdate { hosts, vpcs, held, ..SiteUpdate::default() }, Timestamp::now());
        Ok(cache)
    }

    /// Adds the rest to that, once: security groups, counts of pools, due renewals, the cached tables, and the times of
    /// reports.
    pub(crate) async fn complete(&mut self, cache: &CacheWriter) -> Result<()> {
        let rest = SiteUpdate {
            groups: self.security_groups().await?.into_iter().map(|group| (group.name.clone(), Some(group))).collect(),
            held: self.numbers_and_forgotten().await?,
            due: Some(self.due_renewals().await?),
            ..SiteUpdate::default()
        };
        cache.publish(rest, Timestamp::now());
        self.changed_rows(cache, Compared::All).await?.publish(cache);
        self.read_report_times(cache).await
    }

    /// Reads what this transaction has changed, as it will be after the commit.
    pub(crate) async fn read_changes(&mut self) -> Result<(SiteUpdate, ChangedRows)> {
        let Some(cache) = self.cache.clone() else { return Ok(Default::default()) };
        let hosts = self.changed_hosts(&cache).await?;
        let vpcs = std::mem::take(&mut self.touched.vpcs);
        let vpcs = self.stored_vpcs(vpcs).await?;
        let groups = self.changed_groups().await?;
        let keys = std::mem::take(&mut self.touched.rows);
        let rows = self.changed_rows(&cache, Compared::Only(&keys)).await?;
        let mut held = std::mem::take(&mut self.touched.held);
        if self.touched.forgotten {
            held.push(self.all_forgotten().await?);
        }
        let due = if self.touched.renewals { Some(self.due_renewals().await?) } else { None };
        let renewed = std::mem::take(&mut self.touched.renewed);
        let changed = SiteUpdate { hosts, vpcs, groups, held, due, renewed, ..SiteUpdate::default() };
        #[cfg(debug_assertions)]
        {
            // So that tests count what a release build does.
            let load = self.inner.count_in(Arc::default());
            self.check_unchanged(&cache, &changed, &rows).await?;
            self.inner.count_in(load);
        }
        Ok((changed, rows))
    }

    pub(crate) async fn stored_vpcs(&mut self, ids: BTreeSet<VpcId>) -> Result<Vec<(VpcId, Option<Vpc>)>> {
        let ids = Vec::from_iter(ids);
        let mut found: HashMap<_, _> = self.vpcs_by_id(&ids).await?.into_iter().map(|vpc| (vpc.id, vpc)).collect();
        Ok(ids.into_iter().map(|id| (id, found.remove(&id))).collect())
    }

    pub(crate) async fn stored(&mut self, hosts: &[MachineId]) -> Result<StoredHosts> {
        let mut found: HashMap<_, _> = self.host_records(hosts).await?.into_iter().map(stored).collect();
        Ok(hosts.iter().map(|host| (host.clone(), found.remove(host).flatten())).collect())
    }

    /// The hosts of changed machines, as they are now.
    async fn changed_hosts(&mut self, cache: &CacheWriter) -> Result<StoredHosts> {
        let mut hosts: BTreeMap<MachineId, Parts> = BTreeMap::new();
        for (machine, parts) in std::mem::take(&mut self.touched.machines) {
            let host = match cache.host_of_dpu(&machine) {
                Some(record) => record.host.id.clone(),
                // A new DPU has changed its host, too.
                None if machine.kind() == proto::MachineKind::Dpu => continue,
                None => machine,
            };
            *hosts.entry(host).or_default() |= parts;
        }
        let (mut whole, mut in_part) = (Vec::new(), Vec::new());
        for (host, parts) in hosts {
            match cache.host(&host).filter(|_| !parts.contains(Parts::MACHINES)) {
                Some(record) => in_part.push((HostRecord::clone(&record), parts)),
                None => whole.push(host),
            }
        }
        let mut changed = self.stored(&whole).await?;
        changed.extend(self.refreshed(in_part).await?.into_iter().map(stored));
        Ok(changed)
    }

    /// Finds statements that change what is cached without [`Tx::changing`] or its like: compares changed hosts as a whole,
    /// one that should not have changed, the VPCs, the security groups and the cached tables.
    #[cfg(debug_assertions)]
    async fn check_unchanged(&mut self, cache: &CacheWriter, changed: &SiteUpdate, rows: &ChangedRows) -> Result<()> {
        let is_changed = |host: &MachineId| changed.hosts.iter().any(|(changed, _)| changed == host);
        let others: Vec<MachineId> = cache.next_to_check(1).into_iter().filter(|host| !is_changed(host)).collect();
        for (host, record) in changed.hosts.iter().take(CHECK_BATCH_SIZE) {
            let whole = self.host_records(std::slice::from_ref(host)).await?.pop();
            debug_assert_eq!(record.as_deref(), whole.as_ref(), "a statement changed a part of a host unnoticed");
        }
        let differences = self.differences(cache, &others).await?;
        debug_assert!(differences.is_empty(), "a statement changed a host unnoticed: {differences:?}");
        let known = |vpc: &Vpc| cache.networks().vpc(vpc.id) == Some(vpc);
        let is_changed = |vpc: &Vpc| changed.vpcs.iter().any(|(changed, _)| *changed == vpc.id);
        let unnoticed = self.vpcs().await?.into_iter().find(|vpc| !is_changed(vpc) && !known(vpc));
        debug_assert!(unnoticed.is_none(), "a statement changed a VPC unnoticed: {unnoticed:?}");
        let known = |group: &fleet::SecurityGroup| cache.networks().group(&group.name) == Some(group);
        let is_changed = |name: &String| changed.groups.iter().any(|(changed, _)| changed == name);
        let unnoticed =
            self.security_groups().await?.into_iter().find(|group| !is_changed(&group.name) && !known(group));
        debug_assert!(unnoticed.is_none(), "a statement changed a security group unnoticed: {unnoticed:?}");
        let differing = self.changed_rows(cache, Compared::All).await?.keys;
        let unnoticed = Vec::from_iter(differing.difference(&rows.keys));
        debug_assert!(unnoticed.is_empty(), "a statement changed a cached table unnoticed: {unnoticed:?}");
        Ok(())
    }

    /// Those of the hosts that are not the same in memory and in the database, as the database has them.
    async fn differences(&mut self, cache: &CacheWriter, hosts: &[MachineId]) -> Result<StoredHosts> {
        let mut stored = self.stored(hosts).await?;
        stored.retain(|(host, stored)| *stored != cache.host(host));
        Ok(stored)
    }

    /// The same for the addresses of their DPUs and instances.
    async fn differing_addresses(&mut self, cache: &CacheWriter, hosts: &[MachineId]) -> Result<Vec<Address>> {
        let mut owners = Vec::new();
        for record in hosts.iter().filter_map(|host| cache.host(host)) {
            owners.extend(record.dpus.iter().map(|dpu| dpu.id.to_string()));
            owners.extend(record.instance.as_ref().map(|instance| instance.id.to_string()));
        }
        let mut stored = self.addresses_where("owner", &owners).await?;
        stored.retain(|held| cache.address(held.address).as_ref() != Some(held));
        Ok(stored)
    }

    /// The same for the VPCs and security groups that the configurations of these hosts are made of.
    async fn differing_networks(&mut self, cache: &CacheWriter, hosts: &[MachineId]) -> Result<SiteUpdate> {
        let records: Vec<_> = hosts.iter().filter_map(|host| cache.host(host)).collect();
        let (mut ids, mut names) = (BTreeSet::new(), BTreeSet::new());
        for instance in records.iter().filter_map(|record| record.instance.as_ref()) {
            let networks = cache.networks();
            let (vpcs, groups) = networks.of(instance);
            ids.extend(vpcs.iter().map(|vpc| vpc.id));
            names.extend(groups.iter().map(|group| group.name.clone()));
        }
        let (mut vpcs, mut groups) = (self.stored_vpcs(ids).await?, self.stored_groups(names).await?);
        let networks = cache.networks();
        vpcs.retain(|(id, stored)| stored.as_ref() != networks.vpc(*id));
        groups.retain(|(name, stored)| stored.as_ref() != networks.group(name));
        Ok(SiteUpdate { vpcs, groups, ..SiteUpdate::default() })
    }
}

impl Store {
    /// The counts of the site.
    ///
    /// # Errors
    /// If the site is not in memory yet and the database fails.
    pub async fn stats(&self, heard_since: Timestamp) -> Result<SiteStats> {
        Ok(self.cached().await?.stats(heard_since))
    }
}
