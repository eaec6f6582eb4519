//! What all operations work with, and the one way in which they change the site.

use std::{
    collections::BTreeSet,
    ops::{Deref, DerefMut},
    sync::Arc,
};

use fleet::{OthersFulfil, SiteCache, VirtualFunctions, network::SiteNetwork};
use store::{DirtyHosts, Store, Tx};

use super::{
    caller::{Caller, Role},
    error::OpError,
    host_claims::HostClaims,
};
use crate::{boot::BootService, management::ManagementNetwork, rule_packs::RuleQueries};

/// The operations of a site. Clones share their state.
#[derive(Clone)]
pub struct Operations {
    pub(super) store: Store,
    pub(super) network: Option<Arc<SiteNetwork>>,
    pub(super) queries: RuleQueries,
    pub(super) dirty: DirtyHosts,
    /// Features of instances that other systems on the site provide.
    pub(super) delegated: Arc<BTreeSet<OthersFulfil>>,
    pub(super) virtual_functions: VirtualFunctions,
    boot: Option<Arc<BootService>>,
    pub(super) claims: Arc<HostClaims>,
    management: ManagementNetwork,
}

impl Operations {
    /// Works on a database, and marks the hosts that change in `dirty`. Without network settings no DPU can be
    /// configured and no instance allocated.
    #[must_use]
    pub fn new(store: Store, network: Option<Arc<SiteNetwork>>, queries: RuleQueries, dirty: DirtyHosts) -> Self {
        Self {
            store,
            network,
            queries,
            dirty,
            delegated: Arc::default(),
            virtual_functions: VirtualFunctions::default(),
            boot: None,
            claims: Arc::default(),
            management: ManagementNetwork::default(),
        }
    }

    /// Also accepts features of instances that other systems on the site provide.
    #[must_use]
    pub fn delegating(self, features: BTreeSet<OthersFulfil>) -> Self {
        Self { delegated: Arc::new(features), ..self }
    }

    /// Accepts interfaces on so many virtual functions of each DPU.
    #[must_use]
    pub fn with_virtual_functions(self, virtual_functions: VirtualFunctions) -> Self {
        Self { virtual_functions, ..self }
    }

    pub(crate) fn with_management(self, management: ManagementNetwork) -> Self {
        Self { management, ..self }
    }

    /// Leases of BMCs and DPUs, and the exploration of BMCs.
    #[must_use]
    pub fn management(&self) -> &ManagementNetwork {
        &self.management
    }

    /// Serves a site that has a boot service, or none.
    #[must_use]
    pub fn with_boot(self, boot: Option<Arc<BootService>>) -> Self {
        Self { boot, ..self }
    }

    /// The boot service, if the site has one.
    #[must_use]
    pub fn boot_service(&self) -> Option<&BootService> {
        self.boot.as_deref()
    }

    /// The site in memory, for the lists and views of operators. Whoever serves those checks for that role.
    pub async fn cached(&self) -> Result<Arc<SiteCache>, OpError> {
        Ok(self.store.cached().await?)
    }

    /// The record of the host with this machine id or name, for the same views.
    pub async fn host_record(&self, id_or_name: &str) -> Result<fleet::HostRecord, OpError> {
        Ok(self.cached().await?.find(id_or_name)?)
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

    /// The network settings, or the error for a site that has none.
    pub fn network(&self) -> Result<&SiteNetwork, OpError> {
        self.network.as_deref().ok_or_else(|| {
            OpError::FailedPrecondition("the site has no network settings: give a site file with `network`".to_owned())
        })
    }

    /// Begins a change on behalf of the caller. It is refused while the site is paused after a restore.
    pub(super) async fn begin(&self, caller: &Caller) -> Result<Change<'_>, OpError> {
        self.store.check_pause()?;
        self.begin_even_if_paused(caller).await
    }

    /// Begins a change that a paused site accepts too: one that repairs the site, or only stores a report or a request.
    pub(super) async fn begin_even_if_paused(&self, caller: &Caller) -> Result<Change<'_>, OpError> {
        // Also if an operation requires the wrong permission.
        if *caller.role() == Role::Viewer {
            return Err(OpError::PermissionDenied(format!("{caller} changes nothing")));
        }
        let mut tx = self.store.write().await?;
        tx.set_author(caller.author());
        Ok(Change { tx, dirty: &self.dirty })
    }
}

/// The write transaction of an operation. It is rolled back when dropped without [`Change::commit`].
pub(super) struct Change<'a> {
    tx: Tx,
    dirty: &'a DirtyHosts,
}

impl Change<'_> {
    /// Lets its rows be written together with those of other callers. For the most frequent changes.
    pub(super) fn batched(mut self) -> Self {
        self.tx.batch_rows();
        self
    }

    /// Commits with the audit event of the caller, and has the reconciler decide every host that has changed.
    pub(super) async fn commit(self) -> Result<(), OpError> {
        let hosts = self.tx.hosts_to_reconcile();
        self.tx.commit().await?;
        self.dirty.mark_many(hosts);
        Ok(())
    }

    /// Ends without a change or an audit event, once what it has read is committed.
    pub(super) async fn confirm(self) -> Result<(), OpError> {
        Ok(self.tx.confirm().await?)
    }
}

impl Deref for Change<'_> {
    type Target = Tx;

    fn deref(&self) -> &Tx {
        &self.tx
    }
}

impl DerefMut for Change<'_> {
    fn deref_mut(&mut self) -> &mut Tx {
        &mut self.tx
    }
}
