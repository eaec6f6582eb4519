//! Step 2: makes all parts of the daemon. The site gets its settings first, so that every part has the same ones.

use std::{net::SocketAddr, num::NonZeroU32, sync::Arc};

use app::{
    Catalogue, DecisionLog, ReconcileSettings, Reconciler, Site,
    consoles::Consoles,
    explore::Explorer,
    management_dhcp::DhcpManager,
    ops::OperationSettings,
    sensors::{SensorQuery, SensorWatch},
};
use bmc::Redfish;
use fleet::Config;
use store::LeaderLock;
use tokio::net::TcpListener;
use tracing::warn;

use super::open::{Opened, Process};
use crate::{
    access::Gatekeeper,
    api::{
        Guarded,
        forge::{ForgeService, Notifier},
        site::{DaemonParts, SiteService},
    },
    metrics::{BootMetrics, Calls, Capacity, Sources},
    serve::{
        boot_service::BootServer, development::Development, error::ServeError, first_release, inputs,
        loaded_files::LoadedFiles, management_dhcp, missing_services, open_site::OpenSite, sockets::local,
        web_page::WebPage,
    },
};

/// A daemon that has all its parts, and has started none of them.
pub(in crate::serve) struct Built {
    pub(super) process: Process,
    pub(super) site: Site,
    pub(super) lock: LeaderLock,
    pub(super) files: LoadedFiles,
    pub(super) workers: Workers,
    pub(super) listener: TcpListener,
    pub(super) api: Api,
    pub(super) page: Option<WebPage>,
    pub(super) boot: Option<BootServer>,
    pub(super) boot_metrics: BootMetrics,
}

/// The parts that work in the background. An optional one is `None` if the configuration turns it off.
pub(super) struct Workers {
    pub(super) redfish: Redfish,
    pub(super) reconciler: Reconciler,
    pub(super) explorer: Explorer,
    pub(super) consoles: Consoles,
    pub(super) decisions: Option<Arc<DecisionLog>>,
    pub(super) management_dhcp: Option<DhcpManager>,
    pub(super) sensors: Option<SensorWatch>,
    pub(super) notifier: Option<Notifier>,
}

/// The parts that answer gRPC and the HTTP API.
#[derive(Clone)]
pub(super) struct Api {
    pub(super) address: SocketAddr,
    pub(super) calls: Calls,
    pub(super) gatekeeper: Gatekeeper,
    pub(super) forge: Guarded<ForgeService>,
    pub(super) operator: Guarded<SiteService>,
}

/// Makes the parts, and binds the sockets of the boot service and the web page.
pub(in crate::serve) async fn build(opened: Opened, development: Option<&Development>) -> Result<Built, ServeError> {
    let Opened { mut process, site, listener, gatekeeper, issuer } = opened;
    let OpenSite { site, lock, files } = site;
    if site.store().read().await?.is_from_first_release().await?
        && let Some(warning) = first_release::keep_defaults(&mut process.config)
    {
        warn!("{warning}");
    }
    let config = &process.config;
    let virtual_functions = inputs::virtual_functions(config, site.store()).await?;
    grow_by_small_pages();
    warn_of_missing_services(&site, &gatekeeper);

    let address = local(&listener, config.listen)?;
    let boot = BootServer::listen(config, &site, address.port()).await?;
    let boot_service = boot.as_ref().map(|boot| Arc::clone(&boot.service));
    let site = site.with_settings(OperationSettings::from_config(config, virtual_functions, boot_service));

    let gatekeeper = gatekeeper.guarding(site.operations());
    let page = WebPage::listen(config, &gatekeeper, development.is_some()).await?;
    let workers = workers(config, &site, Arc::clone(&files.firmware), development).await?;
    let parts = DaemonParts {
        bmc_query: workers.reconciler.bmc_query(),
        explorer: workers.explorer.clone(),
        sensors: SensorQuery::new(&site, Arc::new(workers.redfish.clone())),
        consoles: workers.consoles.clone(),
        signs_certificates: issuer.is_some(),
        page: page.as_ref().map(|page| page.entrance.clone()),
        decisions: workers.decisions.clone(),
        development: development.map(|development| development.directory.as_path()),
        drivers: process.runner.board().clone(),
        stop: process.stop.receiver(),
    };
    let operator = SiteService::for_daemon(&site, parts);
    let forge = ForgeService::for_daemon(&site, issuer, workers.notifier.clone(), config.nico_agent.clone());
    let api = Api { address, calls: Calls::default(), gatekeeper, forge, operator };
    Ok(Built { process, site, lock, files, workers, listener, api, page, boot, boot_metrics: BootMetrics::default() })
}

impl Built {
    /// Collects what the metrics are read from.
    pub(super) fn metrics_sources(&self) -> Sources {
        let Self { process, site, workers, .. } = self;
        Sources {
            store: site.store().clone(),
            rollouts: site.rollouts().clone(),
            rules: Arc::clone(site.packs().rules()),
            counters: workers.reconciler.counters(),
            calls: self.api.calls.clone(),
            lanes: Arc::clone(&process.lanes),
            capacity: Capacity::of(site.operations()),
            boot: self.boot_metrics.clone(),
            count_missing_boot_files: {
                let needed = self.boot.as_ref().map(|boot| boot.needed.clone());
                Arc::new(move || needed.as_ref().map_or(0, |needed| needed.missing().len()))
            },
            drivers: process.runner.board().clone(),
            growth: site.operations().growth().clone(),
            management: site.management().clone(),
            fabric: site.fabric().clone(),
            switches: site.switches().clone(),
            sensors: workers.sensors.as_ref().map(SensorWatch::figures),
            notifier: workers.notifier.clone(),
            unprefixed: process.config.unprefixed_metrics.unwrap_or_default(),
        }
    }
}

async fn workers(
    config: &Config,
    site: &Site,
    firmware: Arc<Catalogue>,
    development: Option<&Development>,
) -> Result<Workers, ServeError> {
    let store = site.store();
    let decisions = DecisionLog::new(store.clone(), config.replay).map(Arc::new);
    let mut redfish = inputs::redfish(config, store.lead().clone())?;
    if let Some(development) = development {
        redfish = redfish.only_reaching(development.bmcs.iter().cloned());
        development.seed(store).await?;
        (development.start_tpms)(site);
    }
    let explorer = Explorer::new(site, redfish.clone()).with_settings(config.discovery.clone());
    let management_dhcp = management_dhcp::open(config, site, &explorer).await?;

    let redfish = redfish.with_key_store(inputs::bmc_keys(config, store).await?);
    let reconciler = reconciler(config, site, firmware, redfish.clone(), decisions.clone());
    let consoles = match development {
        Some(development) => Consoles::simulated(
            site,
            Arc::new(redfish.clone()),
            config.consoles.clone(),
            Arc::clone(&development.consoles),
        ),
        None => Consoles::new(site, Arc::new(redfish.clone()), config.consoles.clone()),
    };
    let sensors = config.sensors.enabled.then(|| SensorWatch::new(site, Arc::new(redfish.clone()), config.sensors));
    let notifier = NonZeroU32::new(config.notifications.per_second).map(|rate| Notifier::new(site, rate));
    Ok(Workers { redfish, reconciler, explorer, consoles, decisions, management_dhcp, sensors, notifier })
}

/// The reconciler of the site.
fn reconciler(
    config: &Config,
    site: &Site,
    firmware: Arc<Catalogue>,
    redfish: Redfish,
    decisions: Option<Arc<DecisionLog>>,
) -> Reconciler {
    let settings = ReconcileSettings {
        sweep: config.timing.sweep(),
        decisions,
        firmware,
        new_password_command: config.bmc.new_password_command.clone(),
        new_uefi_password_command: config.bmc.new_uefi_password_command.clone(),
        platform_certificate: config.bmc.platform_certificate.clone(),
        own_accounts: config.bmc.own_accounts.clone(),
        dpu_install_url: config.dpu_install.as_ref().and(config.boot.as_ref()).map(|boot| boot.url.to_string()),
        ..site.reconcile_settings()
    };
    site.reconciler(Arc::new(redfish), settings)
}

fn warn_of_missing_services(site: &Site, gatekeeper: &Gatekeeper) {
    let rules = site.packs().rules().current();
    for missing in missing_services::warnings(&rules, site.switches(), |work| gatekeeper.is_served(work)) {
        warn!("{missing}");
    }
}

/// Huge pages make the site in memory fast to read. What comes after it is mostly buffers of connections, which are half
/// empty, and take that memory only within huge pages.
fn grow_by_small_pages() {
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::disable_transparent_huge_pages(true);
}
