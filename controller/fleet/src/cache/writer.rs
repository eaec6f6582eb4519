//! The writing half of the cache.

use std::{
    collections::BTreeMap,
    ops::Deref,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use proto::MachineId;
use types::Timestamp;

use super::{
    changes::Changes,
    collection::Collection,
    networks::DueBatches,
    pools::PoolChange,
    site_cache::{RackReports, SiteCache},
};
use crate::{
    ids::VpcId,
    records::{ApiToken, ExtensionService, HostRecord, SecurityGroup, Vpc},
};

/// Changed data, as it will be after the commit. A [`Collection`] needs no field here: see [`CacheWriter::publish_rows`].
#[derive(Debug, Default)]
pub struct SiteUpdate {
    /// `None` for hosts that are deleted.
    pub hosts: Vec<(MachineId, Option<Arc<HostRecord>>)>,
    /// `None` for VPCs that are deleted.
    pub vpcs: Vec<(VpcId, Option<Vpc>)>,
    /// `None` for security groups that are deleted.
    pub groups: Vec<(String, Option<SecurityGroup>)>,
    /// Addresses and numbers, in order.
    pub held: Vec<PoolChange>,
    /// All reports of the racks that have changed.
    pub racks: RackReports,
    /// All extension services, if they have changed.
    pub services: Option<Vec<ExtensionService>>,
    /// All API tokens, if they have changed.
    pub api_tokens: Option<Vec<ApiToken>>,
    /// All instances that are due for new versions, if more have become so.
    pub due: Option<DueBatches>,
    /// Numbers of the batches of those that are done.
    pub renewed: Vec<i64>,
}

/// The right to change a [`SiteCache`]. It is created with its cache, and cannot be had from one.
#[derive(Debug)]
pub struct CacheWriter {
    cache: Arc<SiteCache>,
    /// When the times of reports were last written to the database, in microseconds.
    times_written_at: AtomicU64,
    /// Name of the host that was last compared with the database.
    checked: Mutex<String>,
    invalid: AtomicBool,
}

/// An empty cache. Its revisions begin at a random number, so that they differ from those of every other one.
impl Default for CacheWriter {
    fn default() -> Self {
        let (high, low) = uuid::Uuid::new_v4().as_u64_pair();
        let cache = Arc::new(SiteCache { revision: ((high ^ low) >> 1).into(), ..SiteCache::default() });
        Self { cache, times_written_at: 0.into(), checked: Mutex::default(), invalid: false.into() }
    }
}

impl Deref for CacheWriter {
    type Target = SiteCache;

    fn deref(&self) -> &SiteCache {
        &self.cache
    }
}

impl CacheWriter {
    /// The cache, for those who only read it.
    pub fn reader(&self) -> Arc<SiteCache> {
        Arc::clone(&self.cache)
    }

    /// The database may have changed without this: the site has to be read again.
    pub fn invalidate(&self) {
        self.invalid.store(true, Ordering::Release);
    }

    /// Whether the site has to be read again.
    pub fn is_invalid(&self) -> bool {
        self.invalid.load(Ordering::Acquire)
    }

    /// Replaces what has changed. Called in the order of the commits.
    pub fn publish(&self, changed: SiteUpdate, now: Timestamp) {
        let revision = self.revision.fetch_add(1, Ordering::Relaxed);
        let networks = || self.networks.write().unwrap_or_else(PoisonError::into_inner);
        let mut changes = Changes {
            vpcs: changed.vpcs.iter().map(|(id, _)| *id).collect(),
            groups: changed.groups.iter().map(|(name, _)| name.clone()).collect(),
            ..Changes::default()
        };
        // Instances are due before their networks have changed, and until after they have their versions.
        if let Some(due) = &changed.due {
            networks().due.extend(due.clone());
        }
        if !changed.vpcs.is_empty() || !changed.groups.is_empty() {
            networks().replace(changed.vpcs, changed.groups, revision);
        }
        if !changed.held.is_empty() {
            let mut pools = self.pools.write().unwrap_or_else(PoisonError::into_inner);
            changed.held.into_iter().for_each(|change| pools.apply(change));
        }
        self.racks.replace(changed.racks);
        if let Some(services) = changed.services {
            self.services.replace_all(services, |service| service.id.to_string());
        }
        if let Some(tokens) = changed.api_tokens {
            self.api_tokens.stored.replace_all(tokens, |token| token.hash.clone());
        }
        let (mut known, hosts) = (self.write(), changed.hosts.len());
        for (host, record) in changed.hosts {
            changes.add_host(known.records.get(&host).map(Arc::as_ref), record.as_deref(), hosts);
            let former_dpus = known.records.get(&host).into_iter().flat_map(|former| &former.dpus);
            former_dpus.for_each(|dpu| self.answers.remove(&dpu.id));
            known.replace(&host, record, revision, now);
        }
        drop(known);
        self.changes.record(changes);
        match changed.due {
            Some(due) => networks().due = due,
            None => changed.renewed.iter().for_each(|batch| drop(networks().due.remove(batch))),
        }
    }

    /// Replaces the rows of some keys in a collection. Called in the order of the commits.
    pub fn publish_rows<R>(&self, collection: fn(&SiteCache) -> &Collection<R>, changed: BTreeMap<String, Vec<R>>) {
        self.revision.fetch_add(1, Ordering::Relaxed);
        collection(self).replace(changed);
    }

    /// The hosts to compare with the database next, in turns.
    pub fn next_to_check(&self, most: usize) -> Vec<MachineId> {
        self.next_in_turn(&mut self.checked.lock().unwrap_or_else(PoisonError::into_inner), most)
    }

    /// When each DPU and discovery image last reported; none if no time has changed since they were written.
    pub fn report_times_to_write(&self) -> Vec<(MachineId, Timestamp)> {
        let written = Timestamp::from_micros(self.times_written_at.load(Ordering::Relaxed));
        let known = self.read();
        let polls = known.polls.iter().map(|(host, at)| (host, Timestamp::from_micros(at.load(Ordering::Relaxed))));
        let times = known.dpus.iter().filter_map(|(dpu, known)| Some((dpu, known.reported_at()?))).chain(polls);
        if times.clone().all(|(_, at)| at < written) {
            return Vec::new();
        }
        times.map(|(machine, at)| (machine.clone(), at)).collect()
    }

    /// The times of reports are in the database as of `now`.
    pub fn report_times_written(&self, now: Timestamp) {
        self.times_written_at.store(now.micros(), Ordering::Relaxed);
    }
}
