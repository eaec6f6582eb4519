//! Step 1: opens the site. A standby answers its clients meanwhile.

use std::sync::Arc;

use app::drivers::Runner;
use fleet::Config;
use sd_notify::NotifyState;
use tokio::net::TcpListener;
use tonic::service::Routes;
use tonic_health::server::HealthReporter;
use tracing::warn;

use super::prepare::Daemon;
use crate::{
    access::{Gatekeeper, Issuer, KeyReader},
    listen::TlsFiles,
    priority::Lanes,
    serve::{
        error::ServeError,
        health, identities,
        metrics_page::{self, OpenSources},
        open_site::{self, OpenSite},
        sockets::LastingSocket,
        standby,
        stop::{Stop, StopGuard},
    },
};

/// What a term has before its site is open, and so also as a standby.
pub(super) struct Process {
    pub(super) config: Config,
    pub(super) tls: Option<Arc<TlsFiles>>,
    pub(super) health: HealthReporter,
    /// The gRPC service that answers what `health` reports.
    pub(super) health_routes: Routes,
    /// This signal comes with the daemon's, or when `stop_guard` is dropped.
    pub(super) stop: Stop,
    pub(super) stop_guard: StopGuard,
    pub(super) runner: Runner,
    pub(super) lanes: Arc<Lanes>,
    pub(super) metrics_socket: LastingSocket,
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
pub(in crate::serve) async fn open(daemon: &Daemon) -> Result<Option<Opened>, ServeError> {
    let Daemon { config, tls, health, health_routes, api_socket, metrics_socket, .. } = daemon;
    let key_reader = identities::key_reader(config, daemon.verifier.as_ref())?;
    let mut runner = Runner::default();
    let lanes = Arc::new(Lanes::new(&config.tenants));
    let metrics_sources = OpenSources::default();

    let opening = Box::pin(open_site::open(config, &daemon.contender, daemon.files.clone()));
    let site = if config.standby {
        standby::needs_server(config)?;
        health::set_serving(health, false).await;
        let listener = api_socket.listener(config.listen)?;
        metrics_page::start(&mut runner, config, metrics_socket, &metrics_sources, &lanes, tls.clone())?;
        notify_ready("standby");
        match standby::until_open(opening, listener, tls.clone(), health_routes.clone(), &daemon.stop).await? {
            Some(site) => site,
            None => return Ok(None),
        }
    } else {
        // The lock comes before the socket, because a controller that is still stopping has the address.
        opening.await?
    };
    let listener = api_socket.listener(config.listen)?;
    let (stop_guard, stop) = daemon.stop.for_term();
    let process = Process {
        config: config.clone(),
        tls: tls.clone(),
        health: health.clone(),
        health_routes: health_routes.clone(),
        stop,
        stop_guard,
        runner,
        lanes,
        metrics_socket: metrics_socket.clone(),
        metrics_sources,
        key_reader,
    };
    Ok(Some(Opened { process, site, listener, gatekeeper: daemon.gatekeeper.clone(), issuer: daemon.issuer.clone() }))
}

/// Tells systemd, if it listens, that the start is over.
pub(super) fn notify_ready(role: &str) {
    if let Err(error) = sd_notify::notify(&[NotifyState::Ready, NotifyState::Status(role)]) {
        warn!(%error, "systemd cannot be notified");
    }
}
