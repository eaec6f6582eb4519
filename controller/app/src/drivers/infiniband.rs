//! Driver `infiniband`: gives each port its partition, stores what the agent has read, and frees the keys of deleted
//! partitions. A membership is stored before the agent hears of it, so no key is on a port unknown to the database.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
    time::{Duration, Instant},
};

use async_trait::async_trait;
use fleet::{
    HostRecord, IbPartition, SiteCache,
    infiniband::{FabricState, HostPorts, Membership, Standing},
};
use prost::Message as _;
use proto::fabric::{FabricConfig, FabricStatus, PortReading, WantedPort};
use sha2::{Digest as _, Sha256};
use store::StoreError;
use types::{
    Timestamp,
    infiniband::{KeyPool, Opening, PKey},
};

use super::driver::{Driver, Needs, PassError, Schedule};
use crate::{
    change::ChangeContext,
    facts,
    interlocks::{ignorance, is_undisturbed},
    site::Site,
};

/// An agent that has not reported for so long is away.
const SILENCE: Duration = Duration::from_secs(90);
/// Rules and time can change a membership, too, so all hosts are looked at this often.
const LOOK_AGAIN: Duration = Duration::from_secs(5);
/// Hosts that one transaction changes, so that other writers get their turn.
const HOSTS_PER_COMMIT: usize = 100;
/// Characters of the agent's fault that are kept.
const MAX_FAULT_LENGTH: usize = 300;

/// A host with ports.
struct Host {
    record: Arc<HostRecord>,
    stored: HostPorts,
    next: HostPorts,
    /// The database may not know its tenant, so its ports keep what they have.
    is_held: bool,
}

/// What the last complete pass has worked from.
struct Seen {
    at: Instant,
    revision: u64,
    report: Option<Arc<FabricStatus>>,
    hosts: HashMap<proto::MachineId, Host>,
}

/// Keeps hosts' ports current. Only inventories change them otherwise.
pub struct Infiniband {
    site: Site,
    pool: KeyPool,
    began: Timestamp,
    seen: Option<Seen>,
}

impl Infiniband {
    /// `None` on a site without a fabric agent.
    #[must_use]
    pub fn of(site: &Site) -> Option<Self> {
        let pool = site.switches().fabric.as_ref()?.pool;
        Some(Self { site: site.clone(), pool, began: Timestamp::now(), seen: None })
    }

    /// What a host's ports are to have now, with these readings.
    fn examine(
        &self,
        site: &SiteCache,
        record: Arc<HostRecord>,
        readings: &HashMap<u64, &PortReading>,
    ) -> Option<Host> {
        let (store, switches, now) = (self.site.store(), self.site.switches(), Timestamp::now());
        let standing = Standing::of(&record, switches)?;
        let is_in_doubt = store.paused_since().is_some() || ignorance(&record, store.undeclared_since()).is_some();
        let is_held = is_in_doubt && !standing.is_cut_off;
        let is_member = !standing.is_cut_off && !standing.asked.is_empty() && {
            let was_member = standing.stored.ports.iter().any(|port| port.wanted.is_some());
            let current = site.current(&record.host.id)?;
            let by_rules =
                self.site.packs().rules().of(&record).is_infiniband_member(&facts::snapshot(&current, switches, now));
            // No rule takes InfiniBand from a tenant who uses the host.
            by_rules.unwrap_or(was_member) || (was_member && is_undisturbed(&record))
        };
        let mut next = standing.stored.clone();
        for port in next.ports.iter_mut().filter(|port| port.taken_by.is_none()) {
            if !is_held {
                let asked = standing.asked.get(&port.guid).filter(|_| is_member);
                let partition = asked.and_then(|id| site.partitions.get(&id.to_string()).pop());
                port.want(partition.as_deref().map(Membership::of), now);
            }
            if let Some(reading) = readings.get(&port.guid.number()) {
                port.take(reading, self.pool);
            }
        }
        next.drop_gone();
        Some(Host { record, stored: standing.stored, next, is_held })
    }

    /// What holds for the whole fabric. What cannot be read stays as it was.
    fn judge(&self, hosts: &[Host], report: Option<&(Arc<FabricStatus>, Timestamp)>) -> FabricState {
        let mut state = hosts
            .iter()
            .map(|host| &host.stored.fabric)
            .find(|one| **one != FabricState::default())
            .cloned()
            .unwrap_or_default();
        if let Some((status, _)) = report {
            state.fault = types::one_line(&status.fault).chars().take(MAX_FAULT_LENGTH).collect();
            if status.is_read {
                let of_ports =
                    hosts.iter().flat_map(|host| &host.next.ports).flat_map(|port| port.openings.iter().copied());
                state.openings =
                    status.openings.iter().filter_map(|name| name.parse::<Opening>().ok()).chain(of_ports).collect();
            }
        }
        if Timestamp::now().since(report.map_or(self.began, |(_, at)| *at)) > SILENCE {
            "`fabric-agent` does not report".clone_into(&mut state.fault);
        }
        state
    }

    /// False if an inventory or a deletion has come between.
    async fn store(&self, hosts: &[&Host]) -> Result<bool, StoreError> {
        let mut tx = ChangeContext::new(self.site.store(), None).with_dirty(self.site.dirty()).begin().await?;
        let mut is_whole = true;
        for Host { record, stored, next, .. } in hosts {
            let id = &record.host.id;
            if tx.host(id).await?.is_none()
                || HostPorts::stored(&tx.host_record(id).await?) != HostPorts::stored(record)
            {
                is_whole = false;
                continue;
            }
            for gone in stored.ports.iter().filter(|port| next.ports.iter().all(|kept| kept.guid != port.guid)) {
                tx.release_guid(id, gone.guid).await?;
            }
            tx.put_finding(id, &next.finding(Timestamp::now())).await?;
        }
        tx.commit().await.map(|()| is_whole)
    }

    fn config(&self, hosts: &[Host]) -> FabricConfig {
        let (store, (first, last), mut ports) = (self.site.store(), self.pool.ends(), Vec::new());
        for host in hosts {
            ports.extend(host.next.ports.iter().filter(|port| port.taken_by.is_none()).map(|port| WantedPort {
                guid: port.guid.number(),
                pkey: (!host.is_held).then(|| port.wanted.map_or(0, |wanted| wanted.pkey.number().into())),
                version: port.version,
            }));
        }
        ports.sort_by_key(|port| port.guid);
        let config = FabricConfig {
            version: String::new(),
            first_pkey: first.number().into(),
            last_pkey: last.number().into(),
            ports,
            keeps_unlisted: store.paused_since().is_some() || store.undeclared_since().is_some(),
        };
        FabricConfig { version: data_encoding::HEXLOWER.encode(&Sha256::digest(config.encode_to_vec())[..8]), ..config }
    }

    /// Removes the deleted partitions whose keys neither a host's record nor the fabric has.
    async fn free_keys(
        &self,
        deleted: &[Arc<IbPartition>],
        hosts: &[Host],
        status: &FabricStatus,
    ) -> Result<(), StoreError> {
        let of_ports = hosts.iter().flat_map(|host| &host.next.ports).flat_map(|port| port.keys());
        let in_use: BTreeSet<PKey> =
            status.pkeys_in_use.iter().filter_map(|key| key.parse().ok()).chain(of_ports).collect();
        for partition in deleted.iter().filter(|partition| !in_use.contains(&partition.pkey)) {
            let mut tx = self.site.store().write().await?;
            tx.remove_partition(partition.id).await?;
            tx.commit().await?;
        }
        Ok(())
    }
}

#[async_trait]
impl Driver for Infiniband {
    fn name(&self) -> &'static str {
        "infiniband"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_millis(100)).with_needs(Needs::Lead)
    }

    fn held_back(&mut self) {
        self.seen = None;
        self.site.fabric().publish(None);
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let (site, exchange) = (self.site.store().cached().await?, self.site.fabric().clone());
        let (revision, report) = (site.revision(), exchange.report());
        let status = report.as_ref().map(|(status, _)| Arc::clone(status));
        let is_current = |seen: &Seen| {
            seen.at.elapsed() < LOOK_AGAIN && seen.report.as_ref().map(Arc::as_ptr) == status.as_ref().map(Arc::as_ptr)
        };
        if self.seen.as_ref().is_some_and(|seen| is_current(seen) && seen.revision == revision) {
            return Ok(());
        }
        let (at, mut known) = self
            .seen
            .take()
            .filter(is_current)
            .map_or_else(|| (Instant::now(), HashMap::new()), |seen| (seen.at, seen.hosts));
        let deleted = Vec::from_iter(site.partitions.all().into_iter().filter(|partition| partition.is_terminating));
        let read = status.as_deref().filter(|status| status.is_read);
        let readings = read.iter().flat_map(|status| &status.ports).map(|port| (port.guid, port)).collect();
        let mut hosts = Vec::new();
        for record in site.after("").filter(|record| HostPorts::stored(record).is_some()) {
            tokio::task::consume_budget().await;
            let unchanged = known.remove(&record.host.id).filter(|host| Arc::ptr_eq(&host.record, &record));
            hosts.extend(unchanged.or_else(|| self.examine(&site, record, &readings)));
        }
        let state = self.judge(&hosts, report.as_ref());
        hosts.iter_mut().for_each(|host| host.next.fabric.clone_from(&state));
        exchange.set_state(state);
        for some in Vec::from_iter(hosts.iter().filter(|host| host.next != host.stored)).chunks(HOSTS_PER_COMMIT) {
            if !self.store(some).await? {
                return Ok(());
            }
        }
        let config = self.config(&hosts);
        let is_conclusive = |status: &&FabricStatus| status.is_complete && status.version == config.version;
        let conclusive = read.filter(is_conclusive).filter(|_| self.site.store().paused_since().is_none());
        exchange.publish(Some(config));
        if let Some(status) = conclusive.filter(|_| !deleted.is_empty()) {
            self.free_keys(&deleted, &hosts, status).await?;
        }
        let hosts = hosts.into_iter().map(|host| (host.record.host.id.clone(), host)).collect();
        self.seen = Some(Seen { at, revision, report: status.clone(), hosts });
        Ok(())
    }
}
