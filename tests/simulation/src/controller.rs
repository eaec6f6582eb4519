//! The controller's core as the daemon builds it: API handlers, reconciler and store, without listeners and tasks.

use std::{num::NonZeroU32, sync::Arc};

use anyhow::{Context as _, Result};
use app::{
    Scheduler, Site,
    boot::{BootService, GrpcServer},
    drivers::{Driver, read_catalogue},
    ops::OperationSettings,
};
use controller::{
    ActiveRules, ForgeService, Notifier, OthersFulfil, Reconciler, RulePacks, RuleSettings, SiteService,
    network::SiteNetwork, store::Store,
};
use rules::{LoadOptions, RuleSet};

use crate::{
    bmc::{Bmcs, Machines},
    database::Database,
    known_faults::KnownFaults,
    pace::Pace,
    packs::Pack,
    storage::Storage,
    world::World,
    year_drivers,
    year_files::YearFiles,
};

/// As in the daemon.
const DPU_WAIT_SECS: f64 = 75.0;

/// What a controller is started with.
pub(crate) struct Setup {
    pub(crate) has_boot_service: bool,
    pub(crate) packs: &'static [Pack],
    /// The packs are an operator's, and not the shipped one.
    pub(crate) has_own_rules: bool,
    /// Those that a careless operator has activated.
    pub(crate) edited: Vec<Arc<RuleSet>>,
    pub(crate) options: LoadOptions,
    /// Interruptions of tenants that rules may cause unasked.
    pub(crate) budget: u16,
    /// The start declares the site new.
    pub(crate) is_new_site: bool,
    /// After a start, hosts wait for their DPUs' word, as under the daemon.
    pub(crate) waits_for_dpus: bool,
    pub(crate) pace: Pace,
    pub(crate) known_faults: KnownFaults,
    /// Only a year has files. A search has a small site without optional features.
    pub(crate) year: Option<YearFiles>,
}

impl Setup {
    async fn last_active(&self, store: &Store) -> Result<Arc<RuleSet>> {
        let last = store.read().await?.pack_uses(1).await?.pop();
        match self.edited.iter().find(|rules| last.as_ref().is_some_and(|last| last.hash == rules.hash())) {
            Some(rules) => Ok(Arc::clone(rules)),
            None => Ok(Arc::clone(&Pack::last_active(store, self.packs).await?.rules)),
        }
    }
}

/// One run of the controller's process.
pub(crate) struct Controller {
    pub(crate) site: Site,
    pub(crate) store: Store,
    pub(crate) forge: ForgeService,
    pub(crate) notifier: Notifier,
    pub(crate) operators: SiteService,
    pub(crate) reconciler: Reconciler,
    pub(crate) packs: Arc<RulePacks>,
    pub(crate) rules: Arc<ActiveRules>,
    pub(crate) scheduler: Scheduler,
    pub(crate) database: Arc<Database>,
    /// The drivers that only a year has.
    pub(crate) drivers: Vec<Box<dyn Driver>>,
}

/// A site that has nothing of what only some sites have.
fn switches(boot_service: bool) -> rules::Site {
    rules::Site {
        boot_service,
        attestation: false.into(),
        bom_validation: false.into(),
        dpf: false.into(),
        hardware_health: rules::HardwareHealth::Disabled.into(),
        infiniband: false.into(),
        nvlink: false.into(),
        spdm: false.into(),
        supernics: false.into(),
        ..rules::Site::default()
    }
}

/// A boot service that issues tokens, and so has all its guards.
fn boot_service() -> Result<Arc<BootService>> {
    let settings = serde_json::json!({ "url": "http://10.180.61.80:8080", "directory": "boot" });
    let server = GrpcServer { port: 1079, ca_pem: None, needs_certificates: true };
    Ok(Arc::new(BootService::new(&serde_json::from_value(settings)?, server)?))
}

impl Controller {
    /// Starts on a database, as after a crash if there is one already.
    pub(crate) async fn start(
        storage: &Storage,
        network: &Arc<SiteNetwork>,
        machines: &Machines,
        world: &World,
        database: Arc<Database>,
        setup: &Setup,
    ) -> Result<Self> {
        let store = Store::open_with(&storage.url(), Some(storage.login_file())).await?;
        store.note_empty_start(setup.is_new_site).await?;
        store.notice_old_copy().await?;
        store.load_pause().await?;
        let active = setup.last_active(&store).await?;
        let mut switches = setup.year.as_ref().map_or_else(|| switches(setup.has_boot_service), YearFiles::switches);
        if setup.year.is_some() {
            switches.measured_boot = true;
            switches.boot_policy = Some(Arc::new(world.firmware.policy()));
        }
        let options = setup.options.clone();
        let settings = RuleSettings { switches, options, dir: None, changed_share: 0.2, replace: false };
        let mut operations = match &setup.year {
            Some(year) => OperationSettings::from_config(&year.config, Default::default(), None),
            None => OperationSettings::default(),
        };
        operations.interlocks.max_interruptions = setup.budget;
        operations.interlocks.dpu_wait_secs = DPU_WAIT_SECS;
        operations.boot = setup.has_boot_service.then(boot_service).transpose()?;
        operations.delegated = [OthersFulfil::UserData].into();
        let site = Site::resume(store.clone(), Some(Arc::clone(network)), settings, active).with_settings(operations);
        let site = match &setup.year {
            Some(year) => {
                let inspector = controller::rollout_inspector(None, setup.has_boot_service);
                site.with_rollouts(year.config.rollout, Some(inspector))
            }
            None => site,
        };
        let servers = setup.year.as_ref().map(|year| year.servers.clone()).unwrap_or_default();
        Box::pin(site.rollouts().start_with_servers(network, &servers)).await?;
        let packs = Arc::clone(site.packs());
        packs.resume_canary(&setup.packs.iter().map(|pack| Arc::clone(&pack.rules)).collect::<Vec<_>>()).await?;
        // As the daemon does when it opens its database.
        store.cached().await?;
        store.interfere(Arc::clone(&database) as _);
        let rules = Arc::clone(packs.rules());
        let notifier = Notifier::new(&site, NonZeroU32::new(1_000).context("a rate of notifications")?);
        let forge = ForgeService::of(&site).notifying(Some(notifier.clone()));
        let operators = SiteService::of(&site);
        let bmcs = Arc::new(Bmcs { machines: machines.clone(), database: Arc::clone(&database) });
        let mut reconcile_settings = site.reconcile_settings();
        if let Some(year) = &setup.year {
            reconcile_settings.firmware = Arc::new(read_catalogue(&year.config.firmware)?);
        }
        let reconciler = site.reconciler(Arc::clone(&bmcs) as _, reconcile_settings);
        if setup.waits_for_dpus {
            reconciler.listening_since(types::Timestamp::now());
        }
        let scheduler = reconciler.scheduler(types::steady_now());
        let drivers = match &setup.year {
            Some(year) => year_drivers::of_site(&site, &year.config, &reconciler, bmcs, world)?,
            None => Vec::new(),
        };
        Ok(Self { site, store, forge, notifier, operators, reconciler, packs, rules, scheduler, database, drivers })
    }
}
