//! The one wiring of a site, for the daemon, tests, benches and the simulation.

use std::{path::PathBuf, sync::Arc};

use bmc::BmcClient;
use fleet::{InterlockSettings, RolloutSettings, WipeSettings, network::SiteNetwork};
use rules::RuleSet;
use store::{DirtyHosts, Store};

use crate::{
    boot::BootService,
    infiniband::Exchange,
    management::ManagementNetwork,
    ops::Operations,
    reconcile::{ReconcileSettings, Reconciler},
    rollout::{Inspector, Rollouts},
    rule_packs::{RulePackError, RulePacks, RuleQueries, RuleSettings},
};

/// A store with its rules and networks. All parts that are made from it decide by the same rules and switches, and what
/// one of them changes reaches its reconciler. Clones are the same site.
#[derive(Clone)]
pub struct Site {
    store: Store,
    network: Option<Arc<SiteNetwork>>,
    packs: Arc<RulePacks>,
    dirty: DirtyHosts,
    boot: Option<Arc<BootService>>,
    file: Option<PathBuf>,
    management: ManagementNetwork,
    interlocks: InterlockSettings,
    rollouts: Rollouts,
    wipe: Arc<WipeSettings>,
    fabric: Exchange,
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
        let dirty = DirtyHosts::default();
        let packs = Arc::new(RulePacks::open(store.clone(), dirty.clone(), settings).await?);
        Ok(Self::of(store, network, packs, dirty))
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
        Self::of(store, network, packs, dirty)
    }

    fn of(store: Store, network: Option<Arc<SiteNetwork>>, packs: Arc<RulePacks>, dirty: DirtyHosts) -> Self {
        let (management, interlocks, wipe, fabric) = Default::default();
        let queries = RuleQueries::new(Arc::clone(packs.rules()), packs.switches().clone());
        let rollouts = Rollouts::new(store.clone(), dirty.clone(), queries, network.clone());
        Self { store, network, packs, dirty, boot: None, file: None, management, interlocks, rollouts, wipe, fabric }
    }

    /// Gives the operations and drivers that are made from now on these stages, and an inspector for plans.
    #[must_use]
    pub fn with_rollouts(self, settings: RolloutSettings, inspector: Option<Arc<dyn Inspector>>) -> Self {
        Self { rollouts: self.rollouts.configured(settings, inspector), ..self }
    }

    /// What all DPUs share, and its changes.
    #[must_use]
    pub fn rollouts(&self) -> &Rollouts {
        &self.rollouts
    }

    /// Gives the operations and the reconciler's settings that are made from now on these limits of the interlocks.
    #[must_use]
    pub fn with_interlocks(self, interlocks: InterlockSettings) -> Self {
        Self { interlocks, ..self }
    }

    /// Has the operations that are made from now on ask this of wipes.
    #[must_use]
    pub fn with_wipe(self, wipe: WipeSettings) -> Self {
        Self { wipe: Arc::new(wipe), ..self }
    }

    /// Gives the operations that are made from now on a boot service, or none.
    #[must_use]
    pub fn with_boot(self, boot: Option<Arc<BootService>>) -> Self {
        Self { boot, ..self }
    }

    /// Names the site file to the operations that are made from now on, so that they can say what it will undo.
    #[must_use]
    pub fn with_site_file(self, file: Option<PathBuf>) -> Self {
        Self { file, ..self }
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

    /// The hosts that the reconciler has yet to look at.
    #[must_use]
    pub fn dirty(&self) -> &DirtyHosts {
        &self.dirty
    }

    /// Leases of BMCs and DPUs, and the exploration of BMCs.
    #[must_use]
    pub fn management(&self) -> &ManagementNetwork {
        &self.management
    }

    /// What the InfiniBand fabric's agent is told and has said.
    #[must_use]
    pub fn fabric(&self) -> &Exchange {
        &self.fabric
    }

    /// Queries to the active rules.
    #[must_use]
    pub(crate) fn rule_queries(&self) -> RuleQueries {
        RuleQueries::new(Arc::clone(self.packs.rules()), self.switches().clone())
    }

    /// The use cases that interfaces call.
    #[must_use]
    pub fn operations(&self) -> Operations {
        Operations::new(self.store.clone(), self.network.clone(), self.rule_queries(), self.dirty.clone())
            .with_rollouts(self.rollouts.clone())
            .with_boot(self.boot.clone())
            .with_site_file(self.file.clone())
            .with_management(self.management.clone())
            .with_interlocks(self.interlocks.clone())
            .with_wipe(Arc::clone(&self.wipe))
            .with_fabric(self.fabric.clone())
    }

    /// The default settings of a reconciler, with this site's switches and interlocks.
    #[must_use]
    pub fn reconcile_settings(&self) -> ReconcileSettings {
        let (site, interlocks) = (self.switches().clone(), self.interlocks.clone());
        ReconcileSettings { site, interlocks, ..ReconcileSettings::default() }
    }

    /// A reconciler of this site's hosts. Only one may run at a time.
    #[must_use]
    pub fn reconciler(&self, bmc: Arc<dyn BmcClient>, settings: ReconcileSettings) -> Reconciler {
        let rules = Arc::clone(self.packs.rules());
        Reconciler::sharing(self.store.clone(), self.dirty.clone(), rules, bmc, settings, self.management.clone())
    }
}
