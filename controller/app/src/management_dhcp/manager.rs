//! Keeps Kea's configuration and the site's leases up to date, one poll at a time.

use std::{
    collections::BTreeMap,
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant},
};

use fleet::{Lease, network::SiteServers};
use store::{Store, StoreError};
use tracing::{info, warn};
use types::{MacAddress, Timestamp};

use super::{
    kea::{Kea, KeaError},
    local_addresses::local_addresses,
    machines::{Machines, Port, expected_ports},
    plan::{Plan, with_site_servers},
    request_log::RequestLog,
    template::KeaTemplate,
};
use crate::{
    explore::{self, Explorer},
    management::{Leases, ManagementNetwork},
    ops::Operations,
    rollout::Rollouts,
    site::Site,
};

/// Leases are read at least this often, even if Kea has given none.
const MAX_LEASE_AGE: Duration = Duration::from_secs(60);
/// Reading leases, or expected hosts, takes at most one part in so many of the time, however large the site is.
const READ_SHARE: u32 = 10;
/// Polls after which a refused configuration is tried again.
const RETRY_POLLS: u32 = 15;
/// Leases in one transaction.
const WRITE_BATCH: usize = 200;

/// Drives the Kea server of a site. Only the leader may poll.
pub struct DhcpManager {
    store: Store,
    ops: Operations,
    rollouts: Rollouts,
    /// The plan was made with these servers of the site file.
    servers: Arc<SiteServers>,
    network: ManagementNetwork,
    template: Arc<KeaTemplate>,
    kea: Kea,
    explorer: Option<Explorer>,
    machines: Machines,
    /// The BMCs of expected hosts that have fixed addresses, and when to read them again.
    expected: (Vec<Port>, Instant),
    log: RequestLog,
    /// The leases as the database has them.
    stored: Arc<Leases>,
    last_read: Option<LeaseRead>,
    /// `None` if it is out of date.
    plan: Option<Arc<Plan>>,
    /// `None` unless Kea runs a configuration of this controller.
    loaded: Option<Loaded>,
    /// Why Kea has refused the last configuration, and when to try again.
    refused: Option<(String, Instant)>,
    /// When a request of each suppressed MAC was last dropped.
    refusals: BTreeMap<MacAddress, Timestamp>,
}

struct Loaded {
    tag: String,
    config: String,
    socket_name: PathBuf,
    plan: Arc<Plan>,
}

struct LeaseRead {
    /// Kea's count of given and renewed leases just before.
    acks: Option<u64>,
    ended: Instant,
    took: Duration,
}

impl DhcpManager {
    /// Takes charge of the site's management DHCP, with the leases that its database has.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn open(site: &Site, template: KeaTemplate) -> Result<Self, StoreError> {
        let (store, network) = (site.store().clone(), site.management().clone());
        let stored: Arc<Leases> = Arc::new(store.read().await?.management_leases().await?.into_iter().collect());
        network.manage_dhcp(template.settings.clone());
        network.publish(Arc::clone(&stored));
        network.update_status(|status| status.fault = Some("Kea has not been polled yet".to_owned()));
        Ok(Self {
            store,
            ops: site.operations(),
            rollouts: site.rollouts().clone(),
            servers: Arc::default(),
            network,
            kea: Kea(template.settings.control_socket.clone()),
            template: Arc::new(template),
            explorer: None,
            machines: Machines::default(),
            expected: (Vec::new(), Instant::now()),
            log: RequestLog::default(),
            stored,
            last_read: None,
            plan: None,
            loaded: None,
            refused: None,
            refusals: BTreeMap::new(),
        })
    }

    /// Also tells discovery of the leases that may be BMCs'.
    #[must_use]
    pub fn feeding(self, explorer: Explorer) -> Self {
        Self { explorer: Some(explorer), ..self }
    }

    /// Polls Kea once. A fault becomes the status; the next poll tries again.
    pub async fn poll(&mut self) {
        let fault = self.try_poll().await.err();
        self.network.update_status(|status| status.fault = fault);
    }

    /// What the last poll has found wrong.
    pub(crate) fn fault(&self) -> Option<String> {
        self.network.status().fault
    }

    pub(crate) fn poll_interval(&self) -> Duration {
        self.template.settings.poll_interval()
    }

    async fn try_poll(&mut self) -> Result<(), String> {
        let tag = self.kea.server_tag().await.map_err(text)?;
        if self.loaded.take_if(|loaded| loaded.tag != tag).is_some() {
            warn!("Kea has lost its configuration, probably by a restart, and gets it again");
            self.network.update_status(|status| status.restarts += 1);
            (self.last_read, self.refused) = (None, None);
        }
        // None of these may keep the others from running: it can be the next one that repairs it.
        let read = self.read_leases().await;
        let expected = self.read_expected().await.map_err(|error| format!("expected hosts cannot be read: {error}"));
        self.update_plan().await?;
        let configured = self.configure().await;
        let stored = self.store_leases().await.map_err(|error| format!("leases cannot be stored: {error}"));
        let reported = self.report_evidence().await;
        configured.and(read).and(expected).and(stored).and(reported)?;
        match self.kea.socket_errors().await.map_err(text)?.as_slice() {
            [] => Ok(()),
            errors => Err(format!("Kea cannot listen: {}", errors.join("; "))),
        }
    }

    /// Merges Kea's leases into the known ones, if it has given any since the last time.
    async fn read_leases(&mut self) -> Result<(), String> {
        let (began, acks) = (Instant::now(), self.kea.acks_sent().await.map_err(text)?);
        let is_due = self.last_read.as_ref().is_none_or(|last| {
            let age = last.ended.elapsed();
            (last.acks != acks || age >= MAX_LEASE_AGE) && age >= last.took * READ_SHARE
        });
        if !is_due {
            return Ok(());
        }
        let current = match self.kea.leases().await {
            // Its own configuration has no commands for leases.
            Err(KeaError::Unsupported(_)) if self.loaded.is_none() => return Ok(()),
            read => read.map_err(text)?,
        };
        let known = self.network.leases();
        let merged = offload(move || {
            let merged: Leases = known.iter().copied().chain(current).collect();
            (merged != *known).then_some(merged)
        });
        if let Some(merged) = merged.await? {
            self.network.publish(Arc::new(merged));
        }
        self.plan = None;
        self.last_read = Some(LeaseRead { acks, ended: Instant::now(), took: began.elapsed() });
        Ok(())
    }

    /// Reads the addresses that delivery sheets name. They are not in the cache.
    async fn read_expected(&mut self) -> Result<(), StoreError> {
        let began = Instant::now();
        if began < self.expected.1 {
            return Ok(());
        }
        let ports = expected_ports(&self.store.read().await?.expected_hosts().await?);
        if ports != self.expected.0 {
            self.plan = None;
        }
        self.expected = (ports, Instant::now() + began.elapsed() * READ_SHARE);
        Ok(())
    }

    /// Plans again if ports or leases may have changed, and drops the expired leases that no machine needs.
    async fn update_plan(&mut self) -> Result<(), String> {
        let records = self.store.cached().await.map_err(text)?.all();
        let servers = self.rollouts.servers();
        if servers != self.servers {
            self.servers = Arc::clone(&servers);
            self.plan = None;
        }
        let (mut machines, is_stale) = (std::mem::take(&mut self.machines), self.plan.is_none());
        let (template, leases) = (Arc::clone(&self.template), self.network.leases());
        let (expected, explorer) = (self.expected.0.clone(), self.explorer.clone());
        let planned;
        (self.machines, planned) = offload(move || {
            let planned = (machines.update(records) || is_stale).then(|| {
                let served = machines.ports().filter(|port| !port.is_boot_port || template.host_boot.is_some());
                let (ports, now): (Vec<Port>, _) = (served.copied().chain(expected).collect(), Timestamp::now());
                let settings = with_site_servers(&template.settings, &servers);
                let plan = Plan::new(&settings, &local_addresses(), &ports, &leases, now);
                if let Some(explorer) = explorer {
                    explorer.set_leases(candidates(&leases, &plan, now));
                }
                let is_kept = |lease: &Lease| lease.expires_at > now || plan.reserves(lease.address, lease.mac);
                let kept: Option<Leases> =
                    (!leases.iter().all(is_kept)).then(|| leases.iter().copied().filter(is_kept).collect());
                (plan, kept)
            });
            (machines, planned)
        })
        .await?;
        let Some((plan, kept)) = planned else { return Ok(()) };
        if let Some(kept) = kept {
            self.network.publish(Arc::new(kept));
        }
        let known = self.network.status().conflicts;
        for conflict in plan.conflicts.iter().filter(|conflict| !known.contains(conflict)) {
            warn!(conflict, "two devices claim one management address");
        }
        self.network.update_status(|status| status.conflicts.clone_from(&plan.conflicts));
        self.plan = Some(Arc::new(plan));
        Ok(())
    }

    /// Has Kea load the plan, unless it does what that says already.
    async fn configure(&mut self) -> Result<(), String> {
        let Some(plan) = self.plan.clone() else { return Ok(()) };
        if let Some(loaded) = &self.loaded
            && (Arc::ptr_eq(&plan, &loaded.plan) || plan.is_met_by(&loaded.plan))
        {
            self.refused = None;
            return Ok(());
        }
        if let Some((fault, _)) = self.refused.as_ref().filter(|(_, retry)| Instant::now() < *retry) {
            return Err(fault.clone());
        }
        let loaded = self.load(plan).await;
        let retry = Instant::now() + self.poll_interval() * RETRY_POLLS;
        self.refused = loaded.clone().err().map(|fault| (fault, retry));
        loaded
    }

    async fn load(&mut self, plan: Arc<Plan>) -> Result<(), String> {
        let now = Timestamp::now();
        let tag = format!("site-controller-{}", now.micros());
        let (template, of_plan, with_tag) = (Arc::clone(&self.template), Arc::clone(&plan), tag.clone());
        let foreign = if self.loaded.is_none() { self.kea.config().await.map_err(text)? } else { String::new() };
        let known_name = self.loaded.as_ref().map(|loaded| loaded.socket_name.clone());
        let rendered = offload(move || {
            let socket_name = known_name.unwrap_or_else(|| template.socket_name(&foreign));
            template.render(&of_plan, &with_tag, &socket_name).map(|config| (config, socket_name, foreign))
        });
        let (config, socket_name, foreign) = rendered.await??;
        self.kea.test_config(&config).await.map_err(text)?;
        if !self.store.lead().is_held() {
            return Err("this controller has lost its lock on the database".to_owned());
        }
        if let Err(refusal) = self.kea.set_config(&config).await {
            let former = self.loaded.as_ref().map_or(&foreign, |loaded| &loaded.config);
            let Err(error) = self.kea.set_config(former).await else { return Err(refusal.to_string()) };
            self.loaded = None;
            return Err(format!("{refusal}; the rollback has failed, too: {error}"));
        }
        info!(
            reservations = plan.reservations.len(),
            suppressed = plan.suppressed.len(),
            "Kea has a new configuration"
        );
        self.network.update_status(|status| (status.loads, status.loaded_at) = (status.loads + 1, Some(now)));
        self.loaded = Some(Loaded { tag, config, socket_name, plan });
        Ok(())
    }

    /// Writes the leases that have changed.
    async fn store_leases(&mut self) -> Result<(), StoreError> {
        let leases = self.network.leases();
        if Arc::ptr_eq(&leases, &self.stored) {
            return Ok(());
        }
        let ended = self.stored.iter().filter(|lease| leases.of_address(lease.address).is_none());
        let changed = leases.iter().filter(|lease| self.stored.of_address(lease.address) != Some(*lease));
        let (ended, changed): (Vec<Lease>, Vec<Lease>) = (ended.copied().collect(), changed.copied().collect());
        for batch in changed.chunks(WRITE_BATCH) {
            let mut tx = self.store.write().await?;
            tx.put_management_leases(batch).await?;
            tx.commit().await?;
        }
        for batch in ended.chunks(WRITE_BATCH) {
            let mut tx = self.store.write().await?;
            tx.delete_management_leases(batch).await?;
            tx.commit().await?;
        }
        self.stored = leases;
        Ok(())
    }

    /// Tells hosts in decommissioning which of their MACs Kea blocks, and which it has refused.
    async fn report_evidence(&mut self) -> Result<(), String> {
        let Some(plan) = self.loaded.as_ref().map(|loaded| Arc::clone(&loaded.plan)) else { return Ok(()) };
        let (mut log, path) = (std::mem::take(&mut self.log), self.template.settings.log_file.clone());
        let read;
        (self.log, read) = offload(move || {
            let read = log.read(&path).map_err(|error| format!("Kea's log {} cannot be read: {error}", path.display()));
            (log, read)
        })
        .await?;
        self.refusals.extend(read.iter().flatten().copied());
        self.refusals.retain(|mac, _| plan.suppressed.contains(mac));
        if self.store.takes_changes() {
            self.ops.acknowledge_suppressions(&plan.suppressed, &self.refusals).await.map_err(text)?;
        }
        read.map(drop)
    }
}

/// Has Kea check the configuration for these settings, which changes nothing. Returns why Kea could not be asked, if it
/// could not.
///
/// # Errors
/// If Kea refuses the configuration.
pub async fn check_with_kea(template: &KeaTemplate) -> Result<Option<String>, String> {
    let settings = &template.settings;
    let plan = Plan::new(settings, &local_addresses(), &[], &Leases::default(), Timestamp::now());
    let (kea, config) =
        (Kea(settings.control_socket.clone()), template.render(&plan, "check", &settings.control_socket)?);
    // First a command with a short time limit.
    if let Err(error) = kea.server_tag().await {
        return Ok(Some(error.to_string()));
    }
    kea.test_config(&config).await.map(|()| None).map_err(|error| format!("management_dhcp: {error}"))
}

/// The leases at which discovery may find a BMC.
fn candidates(leases: &Leases, plan: &Plan, now: Timestamp) -> Vec<explore::Lease> {
    let bmcs = leases.active(now).filter(|lease| lease.kind.may_be_bmc() && plan.reserves(lease.address, lease.mac));
    bmcs.map(|lease| explore::Lease { mac: lease.mac, url: format!("https://{}", lease.address) }).collect()
}

/// Runs work that takes long on a large site outside the async threads.
async fn offload<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, String> {
    tokio::task::spawn_blocking(work).await.map_err(text)
}

fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}
