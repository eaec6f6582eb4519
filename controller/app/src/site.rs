//! The one wiring of a site, for the daemon, tests, benches and the simulation.

use std::sync::Arc;

use bmc::BmcClient;
use fleet::{RolloutSettings, network::SiteNetwork};
use rules::RuleSet;
use store::{DirtyHosts, Store, StoreError};
use types::measured_boot::Bundle;

use crate::{
    infiniband::Exchange,
    management::ManagementNetwork,
    ops::{OperationSettings, Operations},
    reconcile::{ReconcileSettings, Reconciler},
    rollout::{Inspector, Rollouts},
    rule_packs::{PackDirectory, RulePackError, RulePacks, RuleQueries, RuleSettings},
};

/// A store with its rules and networks. All parts that are made from it decide by the same rules and switches, and what
/// one of them changes reaches its reconciler. Clones are the same site.
#[derive(Clone)]
pub struct Site {
    store: Store,
    network: Option<Arc<SiteNetwork>>,
    packs: Arc<RulePacks>,
    dirty: DirtyHosts,
    pub(crate) ops: Operations,
}

impl Site {
    /// Starts with the rules that [`RulePacks::open`] chooses.
    ///
    /// # Errors
    /// If there are no usable rules.
    pub async fn open(
        store: Store,
        network: Option<Arc<SiteNetwork>>,
        settings: RuleSettings,
    ) -> Result<Self, RulePackError> {
        Self::open_exempting(store, network, settings, Vec::new()).await
    }

    /// Is like [`Self::open`], and has the proofs of packs allow `exempt_rules` to interrupt tenants.
    ///
    /// # Errors
    /// If there are no usable rules.
    pub async fn open_exempting(
        store: Store,
        network: Option<Arc<SiteNetwork>>,
        settings: RuleSettings,
        exempt_rules: Vec<String>,
    ) -> Result<Self, RulePackError> {
        Self::open_with(store, network, settings, exempt_rules, PackDirectory::Offered).await
    }

    /// Is like [`Self::open_exempting`] for a controller that has lost its lock and starts again. It keeps the active
    /// rules, also if the directory has been edited.
    ///
    /// # Errors
    /// If there are no usable rules.
    pub async fn reopen(
        store: Store,
        network: Option<Arc<SiteNetwork>>,
        settings: RuleSettings,
        exempt_rules: Vec<String>,
    ) -> Result<Self, RulePackError> {
        Self::open_with(store, network, settings, exempt_rules, PackDirectory::Ignored).await
    }

    async fn open_with(
        store: Store,
        network: Option<Arc<SiteNetwork>>,
        settings: RuleSettings,
        exempt_rules: Vec<String>,
        directory: PackDirectory,
    ) -> Result<Self, RulePackError> {
        let dirty = DirtyHosts::default();
        let packs = RulePacks::open_exempting(store.clone(), dirty.clone(), settings, exempt_rules, directory).await?;
        Ok(Self::new(store, network, Arc::new(packs), dirty))
    }

    /// Starts with rules that are loaded already, and neither reads nor writes the store for that.
    #[must_use]
    pub fn resume(
        store: Store,
        network: Option<Arc<SiteNetwork>>,
        settings: RuleSettings,
        rules: Arc<RuleSet>,
    ) -> Self {
        let dirty = DirtyHosts::default();
        let packs = Arc::new(RulePacks::resume(store.clone(), dirty.clone(), settings, rules));
        Self::new(store, network, packs, dirty)
    }

    fn new(store: Store, network: Option<Arc<SiteNetwork>>, packs: Arc<RulePacks>, dirty: DirtyHosts) -> Self {
        store.declare_findings(crate::interlocks::DECLARED_FINDINGS);
        let queries = RuleQueries::new(Arc::clone(packs.rules()), packs.switches().clone());
        let ops = Operations::new(store.clone(), network.clone(), queries, dirty.clone());
        Self { store, network, packs, dirty, ops }
    }

    /// Replaces all settings of the operations. Call it before any part is made from the site: a part that was made
    /// earlier keeps the former settings.
    #[must_use]
    pub fn with_settings(mut self, settings: OperationSettings) -> Self {
        self.ops.settings = Arc::new(settings);
        self
    }

    /// The settings of the operations. To change one, pass an edited clone to [`Self::with_settings`].
    #[must_use]
    pub fn settings(&self) -> &OperationSettings {
        &self.ops.settings
    }

    /// Gives the operations and drivers that are made from now on these stages, and an inspector for plans.
    #[must_use]
    pub fn with_rollouts(mut self, settings: RolloutSettings, inspector: Option<Arc<dyn Inspector>>) -> Self {
        self.ops.rollouts = self.ops.rollouts.configured(settings, inspector);
        self
    }

    /// What all DPUs share, and its changes.
    #[must_use]
    pub fn rollouts(&self) -> &Rollouts {
        &self.ops.rollouts
    }

    /// The database, with its cache.
    #[must_use]
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// The network settings that it was opened with. [`Rollouts::network`] has the active ones.
    #[must_use]
    pub fn network(&self) -> Option<&Arc<SiteNetwork>> {
        self.network.as_ref()
    }

    /// The active rules, and the means to replace them.
    #[must_use]
    pub fn packs(&self) -> &Arc<RulePacks> {
        &self.packs
    }

    /// The switches that rules see.
    #[must_use]
    pub fn switches(&self) -> &rules::Site {
        self.packs.switches()
    }

    /// Replaces the bundles of a site that measures boots, and has its hosts decided again if that changes them.
    ///
    /// # Errors
    /// If the hosts cannot be listed. The former bundles then stay.
    pub async fn use_bundles(&self, bundles: Vec<Bundle>) -> Result<(), StoreError> {
        let Some(policy) = &self.switches().boot_policy else { return Ok(()) };
        if policy.current().bundles == bundles {
            return Ok(());
        }
        let site = self.store.cached().await?;
        tracing::info!(bundles = bundles.len(), "the bundles of measured boot have changed and are active");
        policy.replace_bundles(bundles);
        let mut hosts = site.host_ids();
        hosts.sort();
        self.dirty.mark_many(hosts);
        Ok(())
    }

    /// The hosts that the reconciler has yet to look at.
    #[must_use]
    pub fn dirty(&self) -> &DirtyHosts {
        &self.dirty
    }

    /// Leases of BMCs and DPUs, and the exploration of BMCs.
    #[must_use]
    pub fn management(&self) -> &ManagementNetwork {
        self.ops.management()
    }

    /// What the InfiniBand fabric's agent is told and has said.
    #[must_use]
    pub fn fabric(&self) -> &Exchange {
        &self.ops.fabric
    }

    /// The use cases that interfaces call. All callers get the same settings, and share the locks on placement.
    #[must_use]
    pub fn operations(&self) -> Operations {
        self.ops.clone()
    }

    /// The default settings of a reconciler, with this site's switches and interlocks.
    #[must_use]
    pub fn reconcile_settings(&self) -> ReconcileSettings {
        ReconcileSettings {
            site: self.switches().clone(),
            interlocks: self.ops.settings.interlocks.clone(),
            ..ReconcileSettings::default()
        }
    }

    /// A reconciler of this site's hosts. Only one may run at a time.
    #[must_use]
    pub fn reconciler(&self, bmc: Arc<dyn BmcClient>, settings: ReconcileSettings) -> Reconciler {
        let rules = Arc::clone(self.packs.rules());
        Reconciler::sharing(self.store.clone(), self.dirty.clone(), rules, bmc, settings, self.management().clone())
    }
}
