//! What all operations work with, and the one way in which they change the site.

use std::sync::Arc;

use fleet::{SiteCache, network::SiteNetwork};
use store::{Author, DirtyHosts, Reserve, Store};
use tokio::sync::Mutex;

use super::{
    caller::{Caller, Permission},
    disk_share::check_disk_share,
    error::OpError,
    host_claims::HostClaims,
    quiet_hosts::QuietHosts,
    settings::OperationSettings,
    vacancies::Vacancies,
};
use crate::{
    boot::BootService,
    change::{self, ChangeContext},
    infiniband::Exchange,
    management::ManagementNetwork,
    retention::GrowthWatch,
    rollout::{FleetConfig, Rollouts},
    rule_packs::RuleQueries,
};

/// Until when a count of free hosts is used, and the count.
type LastCount = (std::time::Instant, Vacancies);

/// The operations of a site. A [`Site`](crate::Site) builds them once, and clones share their state.
#[derive(Clone)]
pub struct Operations {
    pub(super) store: Store,
    /// The network settings that the site has started with.
    first_network: Option<Arc<SiteNetwork>>,
    pub(crate) rollouts: Rollouts,
    pub(super) queries: RuleQueries,
    pub(super) dirty: DirtyHosts,
    pub(crate) settings: Arc<OperationSettings>,
    pub(super) claims: Arc<HostClaims>,
    management: ManagementNetwork,
    pub(crate) fabric: Exchange,
    pub(super) growth: GrowthWatch,
    /// Held while hosts are chosen for servers.
    pub(super) placing: Arc<Mutex<()>>,
    /// An update of a host holds this from its read to its write, so that it does not undo another one.
    pub(super) updating_host: Arc<Mutex<()>>,
    quiet_hosts: Arc<QuietHosts>,
    pub(super) capacity: Arc<Mutex<Option<LastCount>>>,
}

impl Operations {
    /// Works on a database, and marks the hosts that change in `dirty`. Without network settings no DPU can be
    /// configured and no instance allocated.
    #[must_use]
    pub fn new(store: Store, network: Option<Arc<SiteNetwork>>, queries: RuleQueries, dirty: DirtyHosts) -> Self {
        Self {
            rollouts: Rollouts::new(store.clone(), dirty.clone(), queries.clone(), network.clone()),
            quiet_hosts: Arc::new(QuietHosts::new(queries.clone())),
            store,
            first_network: network,
            queries,
            dirty,
            settings: Arc::default(),
            claims: Arc::default(),
            management: ManagementNetwork::default(),
            fabric: Exchange::default(),
            growth: GrowthWatch::default(),
            placing: Arc::default(),
            updating_host: Arc::default(),
            capacity: Arc::default(),
        }
    }

    /// Returns the hosts that need no attention, for counts of the fleet.
    #[must_use]
    pub fn quiet_hosts(&self) -> &QuietHosts {
        &self.quiet_hosts
    }

    /// Leases of BMCs and DPUs, and the exploration of BMCs.
    #[must_use]
    pub fn management(&self) -> &ManagementNetwork {
        &self.management
    }

    /// The boot service, if the site has one.
    #[must_use]
    pub fn boot_service(&self) -> Option<&BootService> {
        self.settings.boot.as_deref()
    }

    /// The whole site in memory, if the caller may read that. Handlers and pages get it in no other way.
    pub async fn view(&self, caller: &Caller) -> Result<Arc<SiteCache>, OpError> {
        caller.require(Permission::Read)?;
        self.cached().await
    }

    /// The site in memory, for the lists and views of operators. Whoever serves those checks for that role.
    pub async fn cached(&self) -> Result<Arc<SiteCache>, OpError> {
        Ok(self.store.cached().await?)
    }

    /// The record of the host with this machine id or name, for the same views.
    pub async fn host_record(&self, id_or_name: &str) -> Result<fleet::HostRecord, OpError> {
        super::names::cached_host(&*self.cached().await?, id_or_name)
    }

    /// The site in memory, unless it has to be read from the database first.
    #[must_use]
    pub fn cached_now(&self) -> Option<Arc<SiteCache>> {
        self.store.cached_now()
    }

    /// What the rules say about hosts.
    #[must_use]
    pub fn queries(&self) -> &RuleQueries {
        &self.queries
    }

    /// The network settings that the site has started with. Only the released [`Self::network`] needs them.
    pub(crate) fn first_network(&self) -> Result<&SiteNetwork, OpError> {
        self.first_network.as_deref().ok_or_else(no_network)
    }

    /// The network settings that are active now, or the error for a site that has none.
    pub fn active_network(&self) -> Result<Arc<SiteNetwork>, OpError> {
        self.rollouts.network().ok_or_else(no_network)
    }

    /// The fleet configuration that a host's DPUs are to run.
    pub(super) fn config_of(&self, record: &fleet::HostRecord) -> Result<Arc<FleetConfig>, OpError> {
        self.rollouts.fleet.config_of(record).ok_or_else(no_network)
    }

    /// Begins a change on behalf of the caller. It is refused while the site is paused after a restore.
    pub(super) async fn begin(&self, caller: &Caller) -> Result<Change<'_>, OpError> {
        self.store.check_pause()?;
        self.begin_even_if_paused(caller).await
    }

    /// Begins a change, with the site in memory. For a caller that is bound to a tenant, that has all earlier changes, so
    /// its limits can be counted there.
    pub(super) async fn begin_counting(&self, caller: &Caller) -> Result<(Change<'_>, Arc<SiteCache>), OpError> {
        if caller.tenant().is_none() {
            let site = self.cached().await?;
            return Ok((self.begin(caller).await?, site));
        }
        self.begin_alone(caller).await
    }

    /// Begins a change in a transaction of its own. The site in memory has all earlier changes, and has this one before
    /// the next begins.
    pub(super) async fn begin_alone(&self, caller: &Caller) -> Result<(Change<'_>, Arc<SiteCache>), OpError> {
        self.store.check_pause()?;
        let (tx, site) = self.changes(caller)?.begin_alone().await?;
        Ok((tx.with_error(), site))
    }

    /// Begins a change that a paused site accepts too: one that repairs the site, or only stores a report or a request.
    pub(super) async fn begin_even_if_paused(&self, caller: &Caller) -> Result<Change<'_>, OpError> {
        Ok(self.changes(caller)?.begin().await?.with_error())
    }

    /// Returns true if the site is paused, and the caller is an operator. The change then has to be one that brings the
    /// backup closer to what DPUs enforce. Anybody else is refused during the pause.
    pub(super) fn repairs_paused_site(&self, caller: &Caller) -> Result<bool, OpError> {
        let is_operator = caller.tenant().is_none() && caller.require(Permission::Operate).is_ok();
        match self.store.check_pause() {
            Ok(()) => Ok(false),
            Err(_) if is_operator => Ok(true),
            Err(paused) => Err(paused.into()),
        }
    }

    /// Begins a change that takes access away. Neither a pause, nor a full disk, nor a tenant's budget refuses it.
    pub(super) async fn begin_urgent(&self, caller: &Caller, reserve: Reserve) -> Result<Change<'_>, OpError> {
        let mut tx = ChangeContext::new(&self.store, author_of_change(caller)?).with_dirty(&self.dirty).begin().await?;
        tx.use_reserve(reserve);
        Ok(tx.with_error())
    }

    /// For an operation that takes several changes. A paused site accepts them.
    pub(super) fn changes<'c>(&self, caller: &'c Caller) -> Result<ChangeContext<'_, 'c>, OpError> {
        check_disk_share(&self.store, caller, self.settings.audit_megabytes_per_day)?;
        let changes = ChangeContext::new(&self.store, author_of_change(caller)?).with_dirty(&self.dirty);
        Ok(if caller.is_on_trial() { changes.on_trial() } else { changes })
    }
}

fn no_network() -> OpError {
    OpError::FailedPrecondition("the site has no network settings: give a site file with `network`".to_owned())
}

/// The write transaction of an operation.
pub(super) type Change<'a> = change::Change<'a, OpError>;

/// On whose behalf a caller changes the site. A viewer is refused, also if an operation requires the wrong permission.
pub(super) fn author_of_change(caller: &Caller) -> Result<Option<&Author>, OpError> {
    if caller.only_reads() {
        return Err(OpError::PermissionDenied(format!("{caller} changes nothing")));
    }
    Ok(caller.author())
}
