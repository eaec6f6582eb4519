//! Task `metrics`: serves `/metrics` for Prometheus, and `/healthz` and `/readyz` for supervisors and load balancers.

use std::sync::{Arc, OnceLock};

use axum::{
    Router,
    extract::State,
    http::{StatusCode, header::CONNECTION},
    middleware::map_response,
    response::Response,
    routing::get,
};
use tokio::net::TcpListener;
use tracing::error;

use crate::{
    listen::{Scrapers, TlsFiles},
    metrics::{self, Heartbeat, Sources},
    serve::error::ServeError,
};

/// Set once the site is open; a standby has none.
pub(in crate::serve) type OpenSources = Arc<OnceLock<Sources>>;

const STANDBY: &str = "this controller is a standby\n";

/// Serves the pages. If that fails, the controller continues without them.
pub(in crate::serve) async fn run(
    listener: TcpListener,
    sources: OpenSources,
    tls: Option<Arc<TlsFiles>>,
    heartbeat: Heartbeat,
) -> Result<(), ServeError> {
    let heartbeat = Arc::new(heartbeat);
    let scrape = move |State(sources): State<OpenSources>| {
        heartbeat.beat();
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
        // A restart does not help against a lost database or another leader, so these do not count here.
        .route("/healthz", get(|| async { "ok\n" }))
        .route("/readyz", get(readiness))
        // A connection has a time limit, which could otherwise end it within a later request.
        .layer(map_response(async |response: Response| ([(CONNECTION, "close")], response)))
        .with_state(sources);
    if let Err(error) = axum::serve(Scrapers::new(listener), router).await {
        error!(%error, "metrics are no longer served");
    }
    Ok(())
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
