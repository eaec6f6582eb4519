//! Step 0: makes what lasts as long as the process. Files are checked here, so that a standby does not find a mistake
//! only when it is needed.

use std::{sync::Arc, time::Duration};

use fleet::Config;
use store::Contender;
use tonic::service::Routes;
use tonic_health::server::HealthReporter;
use tracing::{error, info};

use crate::{
    access::{Gatekeeper, Issuer, Verifier},
    listen::TlsFiles,
    serve::{
        boot_service, error::ServeError, health, identities, loaded_files::LoadedFiles, own_address::with_own_address,
        sockets::LastingSocket, stop::Stop,
    },
};

/// Limit for messages to the services of health and reflection, which have only a name.
pub(super) const MAX_NAME_MESSAGE_BYTES: usize = 4 << 10;

/// The pause after a repeated start has failed. Another standby can take the lock meanwhile.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// What a controller keeps from one term to the next. Nothing here refers to an open site.
pub(in crate::serve) struct Daemon {
    pub(super) config: Config,
    pub(super) tls: Option<Arc<TlsFiles>>,
    pub(super) gatekeeper: Gatekeeper,
    pub(super) issuer: Option<Arc<Issuer>>,
    pub(super) verifier: Option<Arc<Verifier>>,
    pub(super) health: HealthReporter,
    /// The gRPC service that answers what `health` reports.
    pub(super) health_routes: Routes,
    pub(super) stop: Stop,
    pub(super) api_socket: LastingSocket,
    pub(super) metrics_socket: LastingSocket,
    pub(super) contender: Contender,
    /// These are the files of the last term, if there was one.
    pub(super) files: Option<LoadedFiles>,
}

/// Reads the files that say who may call, and begins to wait for `stop`.
pub(in crate::serve) async fn prepare(
    config: Config,
    stop: impl Future<Output = ()> + Send + 'static,
) -> Result<Daemon, ServeError> {
    let config = Box::pin(with_own_address(&config)).await?;
    let (gatekeeper, issuer) = identities::open(&config)?;
    let verifier = identities::verifier(&config);
    let gatekeeper = gatekeeper.signing_in(verifier.clone());
    boot_service::check_files(&config)?;
    let tls = identities::tls_files(&config)?.map(Arc::new);
    // An expired certificate does not end the start: hosts are still moved, and a new one is taken without a restart.
    if let Some(Err(fault)) = tls.as_deref().map(TlsFiles::check_expiry) {
        error!(%fault, "no client will connect");
    }
    let (health, health_service) = tonic_health::server::health_reporter();
    Ok(Daemon {
        config,
        tls,
        gatekeeper,
        issuer,
        verifier,
        health_routes: Routes::new(health_service.max_decoding_message_size(MAX_NAME_MESSAGE_BYTES)),
        stop: stop_signal(stop, health.clone()),
        health,
        api_socket: LastingSocket::default(),
        metrics_socket: LastingSocket::default(),
        contender: Contender::default(),
        files: None,
    })
}

impl Daemon {
    /// Has the next start wait for the lock without a limit. What an operator has allowed for one start does not apply.
    pub(in crate::serve) fn become_standby(&mut self, files: LoadedFiles) {
        self.files = Some(files);
        self.config.standby = true;
        self.config.new_site = false;
        self.config.replace_rules = false;
        self.config.accept_lost_logins = false;
    }

    /// Pauses between two starts, and returns true if the signal to stop has come.
    pub(in crate::serve) async fn is_stopped_within_pause(&self) -> bool {
        tokio::time::timeout(RETRY_PAUSE, self.stop.requested()).await.is_ok()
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
