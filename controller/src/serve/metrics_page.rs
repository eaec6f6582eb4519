//! Driver `metrics`: serves `/metrics` for Prometheus, and `/healthz` and `/readyz` for supervisors and load balancers.

use std::{
    net::SocketAddr,
    sync::{Arc, OnceLock},
};

use app::drivers::Runner;
use axum::{
    Router,
    extract::State,
    http::{StatusCode, header::CONNECTION},
    middleware::{from_fn_with_state, map_response},
    response::Response,
    routing::get,
};
use fleet::Config;
use tracing::info;

use super::{
    drivers::server,
    error::ServeError,
    sockets::{LastingSocket, local},
};
use crate::{
    listen::{Scrapers, TlsFiles},
    metrics::{self, Sources},
    priority::{Class, Lanes, within_share},
};

/// Set once the site is open; a standby has none.
pub(super) type OpenSources = Arc<OnceLock<Sources>>;

const STANDBY: &str = "this controller is a standby, or waits for its database\n";

/// Starts the server, if there is to be one, and returns its address.
pub(super) fn start(
    runner: &mut Runner,
    config: &Config,
    socket: &LastingSocket,
    sources: &OpenSources,
    lanes: &Lanes,
    tls: Option<Arc<TlsFiles>>,
) -> Result<Option<SocketAddr>, ServeError> {
    let Some(wanted) = config.metrics_listen else { return Ok(None) };
    let listener = socket.listener(wanted)?;
    let entry = runner.board().entry("metrics");
    let address = local(&listener, wanted)?;
    let scrape = move |State(sources): State<OpenSources>| {
        entry.served();
        let certificate_end = tls.as_deref().and_then(TlsFiles::certificate_end);
        async move {
            match metrics::render(sources.get(), certificate_end).await {
                Ok(text) => (StatusCode::OK, text),
                Err(error) => (StatusCode::SERVICE_UNAVAILABLE, error.to_string()),
            }
        }
    };
    let router = Router::new()
        .route("/metrics", get(scrape).layer(map_response(metrics::as_open_metrics)))
        .route_layer(from_fn_with_state(lanes.share(&Class::Services), within_share))
        // A restart does not help against a lost database or another leader, so these do not count here.
        .route("/healthz", get(|| async { "ok\n" }))
        .route("/readyz", get(readiness))
        // A connection has a time limit, which could otherwise end it within a later request.
        .layer(map_response(async |response: Response| ([(CONNECTION, "close")], response)))
        .with_state(Arc::clone(sources));
    runner.start(server("metrics", listener, move |listener| {
        axum::serve(Scrapers::new(listener), router.clone()).into_future()
    }));
    info!(%address, "metrics are served");
    Ok(Some(address))
}

async fn readiness(State(sources): State<OpenSources>) -> (StatusCode, &'static str) {
    let obstacle = match sources.get().map(|sources| &sources.store) {
        None => STANDBY,
        Some(store) if !store.lead().is_held() => "this controller has lost its lock on the database\n",
        Some(store) if !store.writing().works() => "the database cannot be written\n",
        Some(_) => return (StatusCode::OK, "ready\n"),
    };
    (StatusCode::SERVICE_UNAVAILABLE, obstacle)
}
