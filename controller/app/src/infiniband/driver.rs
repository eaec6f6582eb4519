//! The driver `infiniband` assigns each port its partition, stores what `fabric-agent` has read, and frees the keys of
//! deleted partitions.
//!
//! # Invariant
//!
//! An assignment is stored before the agent hears of it. A deleted partition's key is freed only when neither a host's
//! record nor a complete reading of the fabric has it.
//!
//! # The failure that it prevents
//!
//! If the agent heard first, a crash could leave a key on a port that the database takes for clean, and the host's next
//! tenant would be in the former tenant's partition. A key that was freed too early would join two tenants likewise.
//!
//! # Order of a pass
//!
//! 1. Each host's ports get their assignments, and then the agent's readings. A reading from before a new assignment is
//!    thus ignored. If a host may have a tenant that the database does not know, its ports keep what they have, unless
//!    the host is being deleted by force, or has a quarantine that is not only the backup's. A port on another host's cable always loses its key.
//! 2. The subnet managers are counted, and the state of the whole fabric is copied to each host.
//! 3. The hosts that have changed are stored. If another writer was faster, the pass ends and the next one starts over.
//! 4. The configuration is published to the agents, without the keys that are contested after a restore.
//! 5. Keys are freed, if the agent's report is of exactly that configuration.
//!
//! # Findings that cannot be read
//!
//! The ports of a host with any unreadable finding keep what they have, as in step 1. If the list of ports itself is
//! unreadable, it is never stored, the agent is told the GUIDs that the host has claimed, and no key is freed.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
    time::{Duration, Instant},
};

use fleet::{
    HostRecord, IbPartition, RequestKind, SiteCache,
    infiniband::{Cabling, HostPorts, Membership, MovedAdapters, Standing},
};
use prost::Message as _;
use proto::{
    MachineId,
    fabric::{FabricConfig, FabricStatus, PortReading, WantedPort},
};
use sha2::{Digest as _, Sha256};
use store::{DirtyHosts, Store, StoreError, Tx};
use types::{
    Timestamp,
    infiniband::{Guid, KeyPool},
};

use super::{
    contested::{NO_PARTITION, hold_back_contested},
    examined::ExaminedHost,
    exchange::{Assessment, Exchange},
    keys::keys_on_fabric,
    notes::{known_managers, note_freed_key, put_known_managers},
    reports::{MAX_AGENT_SILENCE, is_of_master},
    state::{fabric_state, note_outdated_managers, take_census},
};
use crate::{
    change::ChangeContext,
    driver::{Needs, PassError, Schedule, StaticDriver},
    facts,
    interlocks::{
        Custody, Doubt, Unreadable, has_reported_since, is_instance_gone, is_quarantine_for_fenced, unknown_tenant_risk,
    },
    rule_packs::RulePacks,
};

/// The driver checks this often whether the site or the agent's report has changed.
const PASS_INTERVAL: Duration = Duration::from_millis(100);
/// All hosts are examined at least this often, because new rules and the passing of time can change a membership too.
const FULL_SCAN_INTERVAL: Duration = Duration::from_secs(5);
/// One transaction changes at most this many hosts, so that other writers get their turn.
const HOSTS_PER_COMMIT: usize = 100;
/// A configuration's version consists of this many bytes of its SHA-256.
const VERSION_BYTES: usize = 8;

/// The inputs and results of the last complete pass, with which the next pass skips what has not changed.
struct LastPass {
    full_scan_at: Instant,
    cache_revision: u64,
    exchange_revision: u64,
    known_managers: BTreeSet<Guid>,
    report: Option<Arc<FabricStatus>>,
    hosts: HashMap<MachineId, ExaminedHost>,
}

impl LastPass {
    /// Returns true if no full scan is due and the agent has sent no report since.
    fn is_reusable(&self, report: Option<&Arc<FabricStatus>>) -> bool {
        let is_same_report = self.report.as_ref().map(Arc::as_ptr) == report.map(Arc::as_ptr);
        is_same_report && types::steady_now().saturating_duration_since(self.full_scan_at) < FULL_SCAN_INTERVAL
    }
}

/// The driver that keeps hosts' stored ports current. Apart from it, only inventories and repairs change them.
pub struct Infiniband {
    store: Store,
    dirty: DirtyHosts,
    packs: Arc<RulePacks>,
    exchange: Exchange,
    pool: KeyPool,
    /// Agents have been able to report to this controller since then.
    leads_since: Instant,
    last_pass: Option<LastPass>,
}

impl StaticDriver for Infiniband {
    fn name(&self) -> &'static str {
        "infiniband"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(PASS_INTERVAL).with_needs(Needs::Lead)
    }

    fn held_back(&mut self) {
        // Another controller may lead now, so the agent must not be served this one's configuration.
        self.last_pass = None;
        self.leads_since = types::steady_now();
        self.exchange.publish(None);
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let cache = self.store.cached().await?;
        let cache_revision = cache.revision();
        let exchange_revision = self.exchange.revision();
        let now = types::steady_now();
        let reports = self.exchange.reports();
        let report = reports.leading(now).map(|report| Arc::clone(&report.status));

        // `last_pass` is taken out, so that a pass that fails or is overtaken is followed by a full scan.
        let last = self.last_pass.take().filter(|last| last.exchange_revision == exchange_revision);
        let mut known_managers = match &last {
            Some(last) => last.known_managers.clone(),
            None => known_managers(&mut self.store.read().await?).await?,
        };
        let mut full_scan_at = now;
        let mut reusable = HashMap::new();
        if let Some(last) = last
            && last.is_reusable(report.as_ref())
        {
            if last.cache_revision == cache_revision {
                self.last_pass = Some(last);
                return Ok(());
            }
            full_scan_at = last.full_scan_at;
            reusable = last.hosts;
        }

        // The partitions are read before the hosts, so that no key is freed by records older than its deletion.
        let mut deleted = cache.partitions.all();
        deleted.retain(|partition| partition.is_terminating);
        let mut hosts = self.examine_hosts(&cache, report.as_deref(), reusable).await;
        locate_ports(&mut hosts, report.as_deref());

        let fresh_reports = reports.fresh(now);
        let is_starting = now.saturating_duration_since(self.leads_since) <= MAX_AGENT_SILENCE;
        let census = take_census(&hosts, &fresh_reports, &known_managers, is_starting);
        if !census.attended().is_subset(&known_managers) {
            known_managers = self.remember_managers(census.attended()).await?;
        }
        note_outdated_managers(&mut hosts, &fresh_reports, &known_managers);
        let are_agents_silent = fresh_reports.is_empty() && (report.is_some() || !is_starting);
        let fabric = fabric_state(&hosts, report.as_deref(), &census, are_agents_silent);
        for host in &mut hosts {
            host.next.fabric.clone_from(&fabric);
        }

        let mut config = self.agent_config(&hosts).await?;
        let complete_report = self.exchange.last_complete_report();
        let contested = hold_back_contested(&mut config, &hosts, complete_report.as_deref(), self.pool);
        config.version = version_of(&config);
        self.exchange.set_assessment(Assessment { state: fabric, census, contested });

        if !self.store_changed_hosts(&hosts).await? {
            return Ok(());
        }

        let conclusive_report = report.as_deref().filter(|report| self.is_conclusive(report, &config));
        self.exchange.publish(Some(config));
        if let Some(report) = conclusive_report {
            self.free_keys(&deleted, &hosts, report).await?;
        }

        let hosts = hosts.into_iter().map(|host| (host.record.host.id.clone(), host)).collect();
        self.last_pass =
            Some(LastPass { full_scan_at, cache_revision, exchange_revision, known_managers, report, hosts });
        Ok(())
    }
}

impl Infiniband {
    /// Returns `None` on a site without a fabric agent.
    pub(crate) fn new(store: Store, dirty: DirtyHosts, packs: Arc<RulePacks>, exchange: Exchange) -> Option<Self> {
        let pool = packs.switches().fabric.as_ref()?.pool;
        Some(Self { store, dirty, packs, exchange, pool, leads_since: types::steady_now(), last_pass: None })
    }

    /// Adds subnet managers to the known ones, and returns all of those.
    async fn remember_managers(&self, mut managers: BTreeSet<Guid>) -> Result<BTreeSet<Guid>, StoreError> {
        let mut tx = self.store.write().await?;
        managers.extend(known_managers(&mut tx).await?);
        put_known_managers(&mut tx, &managers).await?;
        tx.commit().await?;
        Ok(managers)
    }

    /// Examines every host that has reported ports. A result in `reusable` is kept if the host's record is unchanged.
    async fn examine_hosts(
        &self,
        cache: &SiteCache,
        report: Option<&FabricStatus>,
        mut reusable: HashMap<MachineId, ExaminedHost>,
    ) -> Vec<ExaminedHost> {
        let readings = match report {
            Some(report) if report.is_read => report.ports.iter().map(|reading| (reading.guid, reading)).collect(),
            _ => HashMap::new(),
        };
        let mut hosts = Vec::new();
        // Every host's name sorts after the empty one.
        for record in cache.after("") {
            if record.finding(&record.host.id, HostPorts::FINDING.id()).is_none() {
                continue;
            }
            tokio::task::consume_budget().await;
            if let Some(host) = reusable.remove(&record.host.id)
                && Arc::ptr_eq(&host.record, &record)
            {
                hosts.push(host);
            } else if let Some(host) = self.examine(cache, record, &readings) {
                hosts.push(host);
            }
        }
        hosts
    }

    /// Assigns a host's ports their partitions and applies `readings`, which are keyed by GUID. Nothing is stored yet.
    /// Returns `None` if the host turns out to be deleted.
    fn examine(
        &self,
        cache: &SiteCache,
        record: Arc<HostRecord>,
        readings: &HashMap<u64, &PortReading>,
    ) -> Option<ExaminedHost> {
        let now = Timestamp::now();
        let standing = Standing::of(&record, self.packs.switches())?;
        let custody = Custody::of(&record, self.store.undeclared_since());
        let is_in_doubt = matches!(custody, Custody::Unknown(_));
        let may_have_unknown_tenant = self.store.paused_since().is_some() || is_in_doubt;
        let is_held = may_have_unknown_tenant || custody.is_uncertain() || Unreadable::first(&record).is_some();
        let keeps_keys = is_held && (!standing.is_cut_off || self.has_only_backups_quarantine(&record));
        let is_member = self.should_be_member(cache, &record, &standing, now)?;

        let mut next = standing.stored.clone();
        for port in next.ports.iter_mut().filter(|port| port.taken_by.is_none()) {
            let asked = if is_member && !port.place.is_in_doubt() { standing.asked.get(&port.guid) } else { None };
            let partition = asked.and_then(|id| cache.partitions.get(&id.to_string()).pop());
            // A port that has its partition's key already is shown as a member, even while nothing may be changed.
            let has_its_key = partition.as_ref().is_some_and(|partition| port.surplus.contains(&partition.pkey));
            if !keeps_keys || (has_its_key && !is_instance_gone(&record)) {
                port.want(partition.as_deref().map(Membership::of), now);
            }
            if let Some(reading) = readings.get(&port.guid.number()) {
                port.take(reading, self.pool);
            }
        }
        next.drop_gone();
        Some(ExaminedHost {
            record,
            stored: standing.stored,
            next,
            keeps_keys,
            is_in_doubt,
            is_unreadable: standing.is_unreadable,
        })
    }

    /// Returns true if a host's quarantine is from a backup, and no DPU has told yet whether it has ended since.
    fn has_only_backups_quarantine(&self, record: &HostRecord) -> bool {
        let is_unheard = match self.store.paused_since() {
            Some(restored_at) => !has_reported_since(record, restored_at),
            None => unknown_tenant_risk(record, None) == Some(Doubt::Restored),
        };
        is_unheard && !is_quarantine_for_fenced(record) && record.request(RequestKind::ForceDelete).is_none()
    }

    /// Decides whether the host belongs in the partitions that its instance asks for. Returns `None` if the host turns
    /// out to be deleted.
    fn should_be_member(
        &self,
        cache: &SiteCache,
        record: &HostRecord,
        standing: &Standing<'_>,
        now: Timestamp,
    ) -> Option<bool> {
        if standing.is_cut_off || standing.asked.is_empty() {
            return Some(false);
        }
        let current = cache.current(&record.host.id)?;
        let rules = self.packs.rules().of(record);
        let snapshot = facts::snapshot(&current, self.packs.switches(), now);
        let was_member = standing.stored.ports.iter().any(|port| port.wanted.is_some());
        let is_member = match rules.is_infiniband_member(&snapshot) {
            Some(true) => true,
            // No rule can take InfiniBand from a tenant who is using the host.
            Some(false) => was_member && rules.is_undisturbed(&snapshot),
            // The rules give no answer, so the host stays as it is.
            None => was_member,
        };
        Some(is_member)
    }

    /// Stores the ports that have changed. Returns false if a host was deleted, or its ports were changed, since it was
    /// read. That host is skipped, the rest of its batch is committed, and later batches are left to the next pass.
    async fn store_changed_hosts(&self, hosts: &[ExaminedHost]) -> Result<bool, StoreError> {
        let changed: Vec<&ExaminedHost> =
            hosts.iter().filter(|host| !host.is_unreadable && host.next != host.stored).collect();
        // A quarantine reaches the fabric only after all of these commits.
        let has_quarantine = changed.iter().any(|host| host.record.is_quarantined());
        let reserve = if has_quarantine { store::Reserve::All } else { store::Reserve::Half };
        for batch in changed.chunks(HOSTS_PER_COMMIT) {
            let mut tx = ChangeContext::new(&self.store, None).with_dirty(&self.dirty).begin().await?;
            tx.use_reserve(reserve);
            let mut has_skipped_host = false;
            for host in batch {
                if are_ports_outdated(&mut tx, &host.record).await? {
                    has_skipped_host = true;
                } else {
                    store_ports(&mut tx, host).await?;
                }
            }
            tx.commit().await?;
            if has_skipped_host {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the configuration for the agents, without a version.
    async fn agent_config(&self, hosts: &[ExaminedHost]) -> Result<FabricConfig, StoreError> {
        let mut ports = Vec::new();
        for host in hosts {
            if host.is_unreadable {
                // The agent takes the keys from a port that is not listed. No reading is stored, so any version does.
                let pkey = if host.keeps_keys { None } else { Some(NO_PARTITION) };
                let guids = self.store.read().await?.guids_of(&host.record.host.id).await?;
                ports.extend(guids.iter().map(|guid| WantedPort { guid: guid.number(), pkey, version: 0 }));
            }
            for port in host.next.ports.iter().filter(|port| port.taken_by.is_none()) {
                let assigned = port.wanted.map_or(NO_PARTITION, |membership| membership.pkey.number().into());
                // A port that is listed without any key keeps what it has.
                let pkey = if host.keeps_keys && !port.place.is_in_doubt() { None } else { Some(assigned) };
                ports.push(WantedPort { guid: port.guid.number(), pkey, version: port.version });
            }
        }
        ports.sort_by_key(|port| port.guid);
        let (first_key, last_key) = self.pool.ends();
        Ok(FabricConfig {
            version: String::new(),
            first_pkey: first_key.number().into(),
            last_pkey: last_key.number().into(),
            ports,
            // After a restore or an empty start, the database may lack whole hosts that tenants are using.
            keeps_unlisted: self.store.paused_since().is_some() || self.store.undeclared_since().is_some(),
        })
    }

    /// Returns true if keys may be freed by this report: the master's agent has applied `config` and has read every
    /// port at least once, and the site is not paused after a restore.
    fn is_conclusive(&self, report: &FabricStatus, config: &FabricConfig) -> bool {
        let is_complete = is_of_master(report) && report.is_read && report.is_complete;
        is_complete && report.version == config.version && self.store.paused_since().is_none()
    }

    /// Removes the deleted partitions whose keys neither a host's record nor the fabric has.
    async fn free_keys(
        &self,
        deleted: &[Arc<IbPartition>],
        hosts: &[ExaminedHost],
        report: &FabricStatus,
    ) -> Result<(), StoreError> {
        // A port whose record cannot be read may have any key.
        if deleted.is_empty() || hosts.iter().any(|host| host.is_unreadable) {
            return Ok(());
        }
        let mut in_use = keys_on_fabric(report);
        for port in hosts.iter().flat_map(|host| &host.next.ports) {
            in_use.extend(port.keys());
        }
        for partition in deleted {
            if in_use.contains(&partition.pkey) {
                continue;
            }
            let mut tx = self.store.write().await?;
            tx.remove_partition(partition.id).await?;
            note_freed_key(&mut tx, partition.pkey).await?;
            tx.commit().await?;
        }
        Ok(())
    }
}

/// Returns a digest of a configuration that has no version yet.
fn version_of(config: &FabricConfig) -> String {
    let digest = Sha256::digest(config.encode_to_vec());
    data_encoding::HEXLOWER.encode(&digest[..VERSION_BYTES])
}

/// Compares the reported cables, and the adapters that BMCs show, with those that the hosts are known to have.
fn locate_ports(hosts: &mut [ExaminedHost], report: Option<&FabricStatus>) {
    let Some(report) = report.filter(|report| report.is_read) else { return };
    let mut cabling = Cabling::of(report);
    for host in hosts.iter() {
        cabling.learn(&host.record.host.name, &host.stored);
    }
    let moved = MovedAdapters::among(hosts.iter().map(|host| (host.record.host.name.as_str(), &host.stored)));
    let now = Timestamp::now();
    for host in hosts {
        cabling.locate(&mut host.next, now);
        moved.judge(&host.record.host.name, &mut host.next, &cabling, now);
        if !host.next.strangers().is_empty() && crate::power::is_off(&host.record) {
            cabling.distrust_strangers(&mut host.next);
        }
    }
}

/// Returns true if the host was deleted, or its stored ports were changed, since `record` was read.
async fn are_ports_outdated(tx: &mut Tx, record: &HostRecord) -> Result<bool, StoreError> {
    let id = &record.host.id;
    if tx.host(id).await?.is_none() {
        return Ok(true);
    }
    let current = tx.host_record(id).await?;
    Ok(HostPorts::stored(&current) != HostPorts::stored(record))
}

/// Stores a host's ports, and releases the GUIDs of forgotten ports so that another host can claim them.
async fn store_ports(tx: &mut Tx, host: &ExaminedHost) -> Result<(), StoreError> {
    let id = &host.record.host.id;
    for port in &host.stored.ports {
        let is_kept = host.next.ports.iter().any(|kept| kept.guid == port.guid);
        if !is_kept {
            tx.release_guid(id, port.guid).await?;
        }
    }
    tx.put_finding(id, &host.next.finding(Timestamp::now())).await?;
    Ok(())
}
