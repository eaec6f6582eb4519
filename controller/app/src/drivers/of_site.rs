//! The one list of this crate's drivers. The daemon has another, for its sockets and signals.

use std::sync::Arc;

use bmc::BmcClient;
use fleet::Config;

use crate::{
    backup_driver::Backups,
    bundle_reload::BundleReload,
    claim_watch::ClaimWatch,
    consoles::Consoles,
    database_upkeep::{Checkpoint, LoginFile, Memory, Progress, Renewals},
    deletion_driver::Deletions,
    driver::Driver,
    explore::{DiscoveryDriver, Explorer},
    infiniband::Infiniband,
    management_dhcp::DhcpManager,
    reconcile::Reconciler,
    retention::RetentionDriver,
    rule_packs::{CanaryWatch, DecisionLog, DecisionWriter},
    sensors::{IdentityWatch, SensorWatch},
    site::Site,
    site_file::firmware_reload::FirmwareReload,
    updates::UpdateWatch,
};

/// What a site's drivers are made from. A driver whose input is `None` is left out.
#[non_exhaustive]
pub struct SiteDrivers<'a> {
    site: &'a Site,
    config: &'a Config,
    reconciler: &'a Reconciler,
    explorer: &'a Explorer,
    /// The log in which the reconciler records its decisions.
    pub decisions: Option<Arc<DecisionLog>>,
    /// The client that identifies BMCs and reads versions of firmware, if the configuration asks for that.
    pub bmc: Option<Arc<dyn BmcClient>>,
    /// The consoles that the API opens. Their driver runs if the configuration turns them on.
    pub consoles: Option<Consoles>,
    /// The reader of hosts' sensors.
    pub sensors: Option<SensorWatch>,
    /// The manager of the DHCP server for BMCs and DPUs.
    pub management_dhcp: Option<DhcpManager>,
}

impl<'a> SiteDrivers<'a> {
    /// Takes the inputs that every site has. The others are `None` until they are set.
    #[must_use]
    pub fn new(site: &'a Site, config: &'a Config, reconciler: &'a Reconciler, explorer: &'a Explorer) -> Self {
        Self {
            site,
            config,
            reconciler,
            explorer,
            decisions: None,
            bmc: None,
            consoles: None,
            sensors: None,
            management_dhcp: None,
        }
    }

    /// Makes the drivers that a site with this configuration has. A new driver is added here.
    #[must_use]
    pub fn into_list(self) -> Vec<Box<dyn Driver>> {
        let Self { site, config, reconciler, explorer, decisions, bmc, consoles, sensors, management_dhcp } = self;
        let store = site.store();
        let mut drivers: Vec<Box<dyn Driver>> = vec![
            Box::new(CanaryWatch::new(Arc::clone(site.packs()))),
            Box::new(DiscoveryDriver::new(explorer.clone())),
            Box::new(LoginFile(store.clone())),
            Box::new(Memory(store.clone(), config.timing.report_times())),
            Box::new(Progress::new(store.clone())),
            Box::new(Renewals(store.clone(), site.dirty().clone())),
            Box::new(RetentionDriver::new(store.clone(), site.operations().growth().clone())),
            Box::new(site.rollouts().clone()),
            Box::new(ClaimWatch::new(site.operations())),
            Box::new(Deletions(site.operations())),
        ];
        if store.file().is_some() {
            drivers.push(Box::new(Checkpoint::new(store.clone())));
            if config.backups.enabled {
                drivers.push(Box::new(Backups { store: store.clone(), config: config.clone() }));
            }
        }
        if let Some(log) = decisions {
            drivers.push(Box::new(DecisionWriter(log)));
        }
        if config.firmware.catalogue.is_some() {
            drivers.push(Box::new(FirmwareReload::new(config.firmware.clone(), reconciler.firmware())));
        }
        if site.switches().measured_boot
            && let Some(file) = &config.site_file
        {
            drivers.push(Box::new(BundleReload::new(site, file.clone())));
        }
        if let Some(infiniband) = Infiniband::of(site) {
            drivers.push(Box::new(infiniband));
        }
        let calls_idle_bmcs = config.sensors.enabled || config.consoles.enabled || config.firmware_updates.check;
        if calls_idle_bmcs && let Some(bmc) = &bmc {
            drivers.push(Box::new(IdentityWatch::new(site, Arc::clone(bmc))));
        }
        if config.firmware_updates.check
            && let Some(bmc) = bmc
        {
            let settings = config.firmware_updates.clone();
            drivers.push(Box::new(UpdateWatch::new(site, bmc, reconciler.firmware(), settings)));
        }
        if config.consoles.enabled
            && let Some(consoles) = consoles
        {
            drivers.push(Box::new(consoles));
        }
        if let Some(sensors) = sensors {
            drivers.push(Box::new(sensors));
        }
        if let Some(management_dhcp) = management_dhcp {
            drivers.push(Box::new(management_dhcp));
        }
        drivers
    }
}

/// Lists a site's drivers without those for firmware updates, consoles, sensors and management DHCP, whose inputs only
/// [`SiteDrivers`] takes.
#[must_use]
pub fn of_site(
    site: &Site,
    config: &Config,
    reconciler: &Reconciler,
    explorer: &Explorer,
    decisions: Option<&Arc<DecisionLog>>,
) -> Vec<Box<dyn Driver>> {
    let mut drivers = SiteDrivers::new(site, config, reconciler, explorer);
    drivers.decisions = decisions.cloned();
    drivers.into_list()
}

// This constructor cannot stand beside its type, because `site` imports `infiniband`.
impl Infiniband {
    /// Makes the driver for a site. Returns `None` if the site has no fabric agent.
    #[must_use]
    pub fn of(site: &Site) -> Option<Self> {
        Self::new(site.store().clone(), site.dirty().clone(), Arc::clone(site.packs()), site.fabric().clone())
    }
}
