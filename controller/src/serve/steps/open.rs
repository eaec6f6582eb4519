//! Step 1: opens the site. Files are checked first, so that a standby does not find a mistake only when it is needed.

use std::sync::Arc;

use app::drivers::Runner;
use fleet::Config;
use sd_notify::NotifyState;
use tokio::net::TcpListener;
use tonic::service::Routes;
use tonic_health::server::HealthReporter;
use tracing::{error, info, warn};

use crate::{
    access::{Gatekeeper, Issuer, KeyReader},
    listen::TlsFiles,
    priority::Lanes,
    serve::{
        boot_service,
        error::ServeError,
        health, identities,
        metrics_page::{self, OpenSources},
        open_site::{self, OpenSite},
        own_address::with_own_address,
        sockets::listen,
        standby,
        stop::Stop,
    },
};

/// Limit for messages to the services of health and reflection, which have only a name.
pub(super) const MAX_NAME_MESSAGE_BYTES: usize = 4 << 10;

/// What the process has before its site is open, and so also as a standby.
pub(super) struct Process {
    pub(super) config: Config,
    pub(super) tls: Option<Arc<TlsFiles>>,
    pub(super) health: HealthReporter,
    /// The gRPC service that answers what `health` reports.
    pub(super) health_routes: Routes,
    pub(super) stop: Stop,
    pub(super) runner: Runner,
    pub(super) lanes: Arc<Lanes>,
    pub(super) metrics_sources: OpenSources,
    /// The driver that reads the keys of the OIDC issuer, if the site has one.
    pub(super) key_reader: Option<KeyReader>,
}

/// A daemon that holds the leader lock of its open site.
pub(in crate::serve) struct Opened {
    pub(super) process: Process,
    pub(super) site: OpenSite,
    /// The socket for gRPC and the HTTP API. Clients wait in its queue until the start.
    pub(super) listener: TcpListener,
    pub(super) gatekeeper: Gatekeeper,
    pub(super) issuer: Option<Arc<Issuer>>,
}

/// Opens the site. Returns `None` if a standby is stopped while it waits for the leader lock.
pub(in crate::serve) async fn open(
    config: Config,
    stop: impl Future<Output = ()> + Send + 'static,
) -> Result<Option<Opened>, ServeError> {
    let config = Box::pin(with_own_address(&config)).await?;
    let (gatekeeper, issuer) = identities::open(&config)?;
    let (verifier, key_reader) = identities::oidc(&config)?;
    let gatekeeper = gatekeeper.signing_in(verifier);
    boot_service::check_files(&config)?;
    let tls = identities::tls_files(&config)?.map(Arc::new);
    // An expired certificate does not end the start: hosts are still moved, and a new one is taken without a restart.
    if let Some(Err(fault)) = tls.as_deref().map(TlsFiles::check_expiry) {
        error!(%fault, "no client will connect");
    }

    let (health, health_service) = tonic_health::server::health_reporter();
    let health_routes = Routes::new(health_service.max_decoding_message_size(MAX_NAME_MESSAGE_BYTES));
    let stop = stop_signal(stop, health.clone());
    let mut runner = Runner::default();
    let lanes = Arc::new(Lanes::new(&config.tenants));
    let metrics_sources = OpenSources::default();

    let opening = open_site::open(&config);
    let (site, listener) = if config.standby {
        let (standby_listener, listener) = standby::listen_twice(&config).await?;
        metrics_page::start(&mut runner, &config, &metrics_sources, &lanes, tls.clone()).await?;
        health::set_serving(&health, false).await;
        notify_ready("standby");
        match standby::until_open(opening, standby_listener, tls.clone(), health_routes.clone(), &stop).await? {
            Some(site) => (site, listener),
            None => return Ok(None),
        }
    } else {
        // The lock comes first, because a controller that is still stopping has the address.
        let site = opening.await?;
        (site, listen(config.listen).await?)
    };
    let process = Process { config, tls, health, health_routes, stop, runner, lanes, metrics_sources, key_reader };
    Ok(Some(Opened { process, site, listener, gatekeeper, issuer }))
}

/// Tells systemd, if it listens, that the start is over.
pub(super) fn notify_ready(role: &str) {
    if let Err(error) = sd_notify::notify(&[NotifyState::Ready, NotifyState::Status(role)]) {
        warn!(%error, "systemd cannot be notified");
    }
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
