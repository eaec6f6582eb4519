//! The daemon: opens the site, serves until it is stopped, and then finishes what it has begun. `main` calls it.

mod boot_service;
mod check;
mod check_logins;
mod checked;
mod development;
mod drivers;
mod error;
mod first_release;
mod fit;
mod health;
mod host_work;
mod identities;
mod import;
mod inputs;
mod inspector;
mod management_dhcp;
mod metrics_page;
mod missing_services;
mod new_site;
mod only_leader;
mod open_site;
mod rehearsal;
mod samples;
mod services;
mod site_input;
mod sockets;
mod standby;
mod stop;
mod upgrade;
mod web_page;

use std::{fs, future::Future, io, net::SocketAddr, num::NonZeroU32, path::Path, sync::Arc};

use app::sensors::{SensorQuery, SensorWatch};
use app::{Catalogue, DecisionLog, ReconcileSettings, Reconciler, Site, drivers::Runner};
use bmc::Redfish;
use fleet::Config;
use proto::site::site_server::SiteServer;
use sd_notify::NotifyState;
use tonic::service::Routes;
use tonic_health::server::HealthReporter;
use tonic_reflection::server::v1::{ServerReflection, ServerReflectionServer};
use tower::ServiceBuilder;
use tracing::{info, warn};

use self::{
    boot_service::BootServer,
    only_leader::OnlyLeader,
    open_site::OpenSite,
    sockets::{listen, local},
    stop::Stop,
    web_page::WebPage,
};
use crate::{
    api::{
        forge::{ForgeService, ForgeWire, Notifier},
        site::SiteService,
    },
    listen::{TlsFiles, accept, serve_grpc},
    metrics::{BootMetrics, Calls, Capacity, Sources},
    rest::gateway,
    ui::PageSources,
};

pub use check::check_config;
pub use checked::Checked;
pub(crate) use development::{Addresses, Development};
pub use error::ServeError;
pub use new_site::NewSiteError;
pub use samples::{RENDER_SAMPLES, render_samples, render_samples_apart};

/// Limit for messages to the operator interface.
const MAX_MESSAGE_BYTES: usize = 8 << 20;

/// Limit for messages to the services of health and reflection, which have only a name.
const MAX_NAME_MESSAGE_BYTES: usize = 4 << 10;

/// How long a stop waits for the end of sessions at BMCs.
const LOGOUT_LIMIT: std::time::Duration = std::time::Duration::from_secs(3);

/// Runs a site until `stop` is ready.
///
/// # Errors
/// If it cannot start, or its server fails. Faults of requests, hosts and BMCs are not errors of the daemon.
pub async fn serve(config: Config, stop: impl Future<Output = ()> + Send + 'static) -> Result<(), ServeError> {
    serve_as(config, stop, None).await
}

/// Runs a real site, or a development site.
pub(crate) async fn serve_as(
    config: Config,
    stop: impl Future<Output = ()> + Send + 'static,
    development: Option<Development>,
) -> Result<(), ServeError> {
    let (gatekeeper, issuer) = identities::open(&config)?;
    let (verifier, key_reader) = identities::oidc(&config)?;
    boot_service::check_files(&config)?;
    let tls = identities::tls_files(&config)?.map(Arc::new);
    // Hosts are moved all the same, and a new certificate is taken without a restart.
    if let Some(Err(fault)) = tls.as_deref().map(TlsFiles::check_expiry) {
        tracing::error!(%fault, "no client will connect");
    }
    let (health, health_service) = tonic_health::server::health_reporter();
    let health_service = health_service.max_decoding_message_size(MAX_NAME_MESSAGE_BYTES);
    let stop = stop_signal(stop, health.clone());
    let (mut runner, calls) = (Runner::default(), Calls::default());
    let open_sources = metrics_page::OpenSources::default();
    let opening = open_site::open(&config);
    let (OpenSite { site, lock, firmware }, listener) = if config.standby {
        let (first, listener) = standby::listen_twice(&config).await?;
        metrics_page::start(&mut runner, &config, &open_sources, tls.clone()).await?;
        health::set_serving(&health, false).await;
        notify_ready("standby");
        let health_only = Routes::new(health_service.clone());
        match standby::until_open(opening, first, tls.clone(), health_only, &stop).await? {
            Some(site) => (site, listener),
            None => return Ok(()),
        }
    } else {
        (opening.await?, listen(config.listen).await?)
    };
    let mut config = config;
    if site.store().read().await?.is_from_first_release().await?
        && let Some(warning) = first_release::keep_defaults(&mut config)
    {
        warn!("{warning}");
    }
    let virtual_functions = inputs::virtual_functions(&config, site.store()).await?;
    grow_by_small_pages();
    for missing in
        missing_services::warnings(&site.packs().rules().current(), site.switches(), |work| gatekeeper.is_served(work))
    {
        warn!("{missing}");
    }
    let address = local(&listener, config.listen)?;
    let (boot, boot_metrics) = (BootServer::listen(&config, &site, address.port()).await?, BootMetrics::default());
    let site = site.with_boot(boot.as_ref().map(|boot| Arc::clone(&boot.service)));
    let gatekeeper = gatekeeper.guarding(site.operations()).signing_in(verifier);
    let page = WebPage::listen(&config, &gatekeeper).await?;
    let lead = site.store().lead().clone();
    let log = DecisionLog::new(site.store().clone(), config.replay).map(Arc::new);
    let mut redfish = inputs::redfish(&config, lead.clone())?;
    if let Some(development) = &development {
        redfish = redfish.only_reaching(development.bmcs.iter().cloned());
        development.seed(site.store()).await?;
    }
    let explorer = app::explore::Explorer::new(&site, redfish.clone()).with_settings(config.discovery.clone());
    let dhcp = management_dhcp::open(&config, &site, &explorer).await?;
    let redfish = redfish.with_key_store(inputs::bmc_keys(&config, site.store()).await?);
    let reconciler = reconciler(&config, &site, firmware, redfish.clone(), log.clone());
    let bmc_query = reconciler.bmc_query();
    let consoles = app::consoles::Consoles::new(&site, Arc::new(redfish.clone()), config.consoles.clone());
    let sensors = config.sensors.enabled.then(|| SensorWatch::new(&site, Arc::new(redfish.clone()), config.sensors));
    let notifier = NonZeroU32::new(config.notifications.per_second).map(|rate| Notifier::new(&site, rate));
    let (store, rules) = (site.store().clone(), Arc::clone(site.packs().rules()));
    let (counters, rollouts) = (reconciler.counters(), site.rollouts().clone());
    let unprefixed = config.unprefixed_metrics.unwrap_or_default();
    open_sources.get_or_init(|| Sources {
        store: store.clone(),
        rollouts,
        rules,
        counters,
        calls: calls.clone(),
        capacity: Capacity::of(site.operations()),
        boot: boot_metrics.clone(),
        drivers: runner.board().clone(),
        management: site.management().clone(),
        fabric: site.fabric().clone(),
        switches: site.switches().clone(),
        sensors: sensors.as_ref().map(SensorWatch::figures),
        notifier: notifier.clone(),
        unprefixed,
    });
    // Not before the site is open: the controller that this one waited for may have had the address.
    let metrics = match config.standby {
        true => None,
        false => metrics_page::start(&mut runner, &config, &open_sources, tls.clone()).await?,
    };
    let addresses = Addresses { grpc: address, page: page.as_ref().map(|page| page.entrance.address), metrics };

    let admission = gatekeeper.clone();
    let incoming = accept(listener, tls.clone(), Arc::new(move |peer| admission.is_operator(peer)));
    let forge = ForgeService::of(&site)
        .guarded(&config.tenants)
        .signing(issuer)
        .notifying(notifier.clone())
        .with_nico_agent(config.nico_agent.clone())
        .with_others(config.instances.fulfilled_by_others.clone())
        .with_virtual_functions(virtual_functions);
    let operator = SiteService::of(&site)
        .guarded(&config.tenants, forge.ops().clone())
        .asking(bmc_query)
        .with_consoles(consoles.clone())
        .reading_sensors(SensorQuery::new(&site, Arc::new(redfish.clone())))
        .discovering(explorer.clone())
        .enrolling(config.issuer.is_some())
        .with_page(page.as_ref().map(|page| page.entrance.clone()))
        .replaying(log.clone())
        .developing_in(development.as_ref().map(|development| development.directory.as_path()))
        .with_drivers(runner.board().clone())
        .until(stop.receiver());
    if let Some(page) = page {
        let packs = Arc::clone(site.packs());
        page.start(&mut runner, PageSources::new(&config, operator.clone(), forge.clone(), store.clone(), packs));
    }
    if let Some(boot) = boot {
        boot.start(&mut runner, &site, boot_metrics);
    }
    health::set_serving(&health, true).await;
    runner.open(&store);
    let of_site = app::drivers::of_site(&site, &config, &reconciler, &explorer, log.as_ref());
    for driver in of_site.into_iter().chain(drivers::of_daemon(&site, &health, tls.clone(), notifier)) {
        runner.start(driver);
    }
    if config.firmware_updates.check {
        let (bmc, settings) = (Arc::new(redfish.clone()), config.firmware_updates.clone());
        runner.start(Box::new(app::updates::UpdateWatch::new(&site, bmc, reconciler.firmware(), settings)));
    }
    if config.consoles.enabled {
        runner.start(Box::new(consoles.clone()));
    }
    if let Some(sensors) = sensors {
        runner.start(Box::new(sensors));
    }
    if let Some(key_reader) = key_reader {
        runner.start(Box::new(key_reader));
    }
    if let Some(dhcp) = dhcp {
        runner.start(Box::new(dhcp));
    }
    let hosts = runner.board().entry("hosts");
    let routes = Routes::new(health_service)
        .add_service(reflection()?.max_decoding_message_size(MAX_NAME_MESSAGE_BYTES))
        .add_service(ForgeWire::new(forge))
        .add_service(SiteServer::new(operator).max_decoding_message_size(MAX_MESSAGE_BYTES));
    let server = ServiceBuilder::new().layer(calls).layer(gatekeeper).layer(OnlyLeader(lead)).service(routes.prepare());
    let http_api = gateway(server.clone(), tls.as_deref());
    if let Some(path) = &config.address_file {
        write_address(path, address)?;
    }
    info!(%address, tls = config.tls.is_some(), "site is served");
    notify_ready("active");
    if let Some(development) = development {
        let _ = development.serving.send(addresses);
    }
    let drain = config.timing.drain();
    let serving = async {
        tokio::select! {
            () = serve_grpc(incoming, server, http_api, stop.requested()) => {}
            () = stop.drained(drain) => warn!("requests were cut off after {} s", drain.as_secs_f64()),
        }
        Ok(())
    };
    let host_work = host_work::run(reconciler, lock, store.clone(), stop.clone(), &config.timing, hosts);
    let drivers = async { Ok(runner.run_until(stop.requested()).await?) };
    let (lock, (), ()) = tokio::try_join!(host_work, serving, drivers)?;
    if lock.is_some()
        && let Err(error) = store.write_report_times().await
    {
        warn!(%error, "the times of DPUs' last reports are not written");
    }
    if lock.is_some()
        && let Err(error) = store.write_token_uses().await
    {
        warn!(%error, "the last uses of API tokens are not written");
    }
    if let Some(log) = log.filter(|_| lock.is_some()) {
        log.flush().await;
    }
    // A session that cannot be ended in time expires at its BMC.
    let _ = tokio::time::timeout(LOGOUT_LIMIT, consoles.close_all()).await;
    let _ = tokio::time::timeout(LOGOUT_LIMIT, redfish.end_sessions()).await;
    if let Err(fault) = store.repair_login_file() {
        tracing::error!(%fault, "the login file cannot be rewritten: changed passwords may be lost");
    }
    drop(lock);
    store.close().await;
    info!("stopped");
    Ok(())
}

/// Creates a new site without serving it, and says where it is. For a controller that a service manager is to start.
///
/// # Errors
/// As for a first start.
pub async fn create_site(config: Config) -> Result<String, ServeError> {
    let config = Config { new_site: true, standby: false, ..config };
    let OpenSite { site, lock, .. } = open_site::open(&config).await?;
    let store = site.store();
    let hosts = store.cached().await?.host_ids().len();
    store.close().await;
    drop(lock);
    Ok(format!("{} has a new site with {hosts} hosts", fleet::config::without_passwords(&config.database)))
}

/// Tells systemd, if it listens, that the start is over.
fn notify_ready(role: &str) {
    if let Err(error) = sd_notify::notify(&[NotifyState::Ready, NotifyState::Status(role)]) {
        warn!(%error, "systemd cannot be notified");
    }
}

/// Huge pages make the site in memory fast to read. What comes after it is mostly buffers of connections, which are half
/// empty, and take that memory only within huge pages.
fn grow_by_small_pages() {
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::disable_transparent_huge_pages(true);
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
        dpu_install_url: config.dpu_install.as_ref().and(config.boot.as_ref()).map(|boot| boot.url.to_string()),
        ..site.reconcile_settings()
    };
    site.reconciler(Arc::new(redfish), settings)
}

/// The gRPC reflection service.
fn reflection() -> Result<ServerReflectionServer<impl ServerReflection>, ServeError> {
    tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(proto::DESCRIPTORS)
        .build_v1()
        .map_err(|error| ServeError::Server(error.to_string()))
}

/// The signal to stop: sent once `stop` is ready and the health service reports NOT_SERVING.
fn stop_signal(stop: impl Future<Output = ()> + Send + 'static, health: HealthReporter) -> Stop {
    let (stopping, signal) = Stop::new();
    tokio::spawn(async move {
        stop.await;
        info!("stopping");
        health::set_serving(&health, false).await;
        let _ = stopping.send(true);
    });
    signal
}

/// Writes the file atomically, as others wait for it.
fn write_address(path: &Path, address: SocketAddr) -> Result<(), ServeError> {
    let write = || -> io::Result<()> {
        let mut beside = path.as_os_str().to_owned();
        beside.push(".new");
        fs::write(&beside, format!("{address}\n"))?;
        fs::rename(&beside, path)
    };
    write().map_err(|error| ServeError::File { path: path.display().to_string(), fault: error.to_string() })
}
