//! A standby: while it waits for the lead and then opens the site, it tells clients that another controller is active.

use std::{future::Future, sync::Arc, time::Duration};

use fleet::{Config, config::without_passwords};
use store::LeaderLease;
use tokio::{net::TcpListener, sync::oneshot};
use tonic::service::Routes;
use tower::Layer as _;
use tracing::info;

use super::{error::ServeError, only_leader::OnlyLeader, stop::Stop};
use crate::{
    listen::{TlsFiles, accept, is_of_this_machine, serve_grpc},
    rest::gateway,
};

/// How long clients have to close their connections once the site is open. They have been told to.
const GRACE: Duration = Duration::from_secs(1);

/// Serves `health`, and refuses all else, until the site is open. Returns the site; `None` if the daemon is to stop before.
pub(super) async fn until_open<T>(
    opening: impl Future<Output = Result<T, ServeError>>,
    listener: TcpListener,
    tls: Option<Arc<TlsFiles>>,
    health: Routes,
    stop: &Stop,
) -> Result<Option<T>, ServeError> {
    let server = OnlyLeader(LeaderLease::default()).layer(health);
    let http_api = gateway(server.clone(), tls.as_deref());
    let incoming = accept(listener, tls, Arc::new(is_of_this_machine));
    let (end, ended) = oneshot::channel::<()>();
    // In a task of its own, because opening a large site keeps this one busy.
    let mut serving = tokio::spawn(serve_grpc(incoming, server, http_api, async {
        let _ = ended.await;
    }));
    info!("this controller is a standby until no other one works on the database");
    let site = tokio::select! {
        site = opening => site?,
        () = stop.requested() => return Ok(None),
        served = &mut serving => return Err(ServeError::Server(format!("a standby's server has ended: {served:?}"))),
    };
    drop(end);
    // Whoever does not close a connection can send no further calls over it.
    if tokio::time::timeout(GRACE, &mut serving).await.is_err() {
        serving.abort();
    }
    Ok(Some(site))
}

/// Refuses a database that controllers cannot share.
pub(super) fn needs_server(config: &Config) -> Result<(), ServeError> {
    if config.database.starts_with("postgres") {
        return Ok(());
    }
    Err(ServeError::Standby(without_passwords(&config.database)))
}
