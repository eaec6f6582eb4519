//! The paths of the boot service. A handler calls one operation, and converts the result.

use std::{net::SocketAddr, sync::Arc};

use app::{
    boot::{BootService, FILES_PATH, ScriptError},
    ops::{OpError, Operations},
};
use axum::{
    Extension, Router,
    extract::{Path, Request, State},
    http::{StatusCode, header::CACHE_CONTROL},
    response::{IntoResponse as _, Response},
    routing::get,
};
use store::LeaderLease;
use tokio::runtime::Handle;
use tracing::warn;

use super::files::BootFiles;
use crate::{listen::Rated, metrics::BootMetrics};

/// What the handlers work with.
#[derive(Clone)]
pub(crate) struct BootState {
    pub(crate) ops: Operations,
    pub(crate) service: Arc<BootService>,
    pub(crate) files: BootFiles,
    pub(crate) lead: LeaderLease,
    pub(crate) metrics: BootMetrics,
    /// The daemon's runtime.
    pub(crate) daemon: Handle,
    /// Limits log lines about requests that failed.
    pub(crate) failures: Arc<Rated>,
}

impl BootState {
    /// Runs an operation, if this controller leads. It runs on the daemon's threads: those of the boot service have a low
    /// priority, and must not hold the database's locks.
    pub(super) async fn call<T, F>(&self, operation: impl FnOnce(Operations) -> F) -> Result<T, OpError>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, OpError>> + Send + 'static,
    {
        let not_leading = || OpError::Unavailable("this controller has lost its lock on the database".to_owned());
        if !self.lead.is_held() {
            return Err(not_leading());
        }
        let result = self.daemon.spawn(operation(self.ops.clone())).await;
        let result = result.map_err(|error| OpError::Internal(error.to_string()))?;
        // This process may have been paused since it began.
        if self.lead.is_held() { result } else { Err(not_leading()) }
    }
}

/// All routes. Requests have their client's `SocketAddr` as an extension.
pub(crate) fn router(state: BootState) -> Router {
    Router::new()
        // A HEAD request must not replace a token.
        .route("/boot", get(boot).head(|| async { StatusCode::OK }))
        .route("/ca.pem", get(ca))
        .route(&format!("{FILES_PATH}/{{*name}}"), get(file))
        .with_state(state)
}

/// Whether the response to a path is a script or the CA, and no download.
pub(super) fn is_short(path: &str) -> bool {
    let file = path.strip_prefix(FILES_PATH).and_then(|name| name.strip_prefix('/')?.split_once('/'));
    matches!(path, "/boot" | "/ca.pem") || path.starts_with("/latest/") || matches!(file, Some((_, "autoexec.ipxe")))
}

/// Answers with a script even if the operation fails: after an HTTP error, iPXE would end, and the host boot its disk.
async fn boot(State(state): State<BootState>, Extension(client): Extension<SocketAddr>) -> Response {
    match state.call(|ops| async move { ops.boot_script_by_address(client.ip()).await }).await {
        Ok(answer) => {
            state.metrics.count_script(answer.target.map_or("none", rules::BootTarget::name));
            script(Ok(answer.text))
        }
        Err(error) => {
            state.metrics.count_script("error");
            if let Some(times) = state.failures.now() {
                warn!(%client, %error, times, "a boot script cannot be served");
            }
            script(state.service.wait_script("the controller cannot answer now"))
        }
    }
}

async fn ca(State(state): State<BootState>) -> Response {
    match state.service.ca_pem() {
        Some(pem) => pem.to_owned().into_response(),
        None => (StatusCode::NOT_FOUND, "this controller has no TLS\n").into_response(),
    }
}

async fn file(State(state): State<BootState>, Path(name): Path<String>, request: Request) -> Response {
    match name.split_once('/') {
        Some((_, "autoexec.ipxe")) => script(state.service.autoexec_script()),
        _ => state.files.serve(name, request).await,
    }
}

fn script(text: Result<String, ScriptError>) -> Response {
    match text {
        Ok(text) => ([(CACHE_CONTROL, "no-store")], text).into_response(),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}
