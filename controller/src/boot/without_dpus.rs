//! The paths of a DPU's metadata service that the installer and the installed system need, for hosts without DPUs.

use std::{net::SocketAddr, time::Duration};

use app::ops::OpError;
use axum::{
    Extension, Router,
    body::{Body, to_bytes},
    extract::State,
    http::{StatusCode, header::CACHE_CONTROL},
    response::{IntoResponse as _, Response},
    routing::{get, post},
};
use tokio::time::timeout;
use types::installer::{PHONE_HOME_PATH, REPORT_PATH, TASK_PATH};

use super::routes::BootState;

/// Limits for a report, as on a DPU.
const MAX_REPORT_BYTES: usize = 16 << 10;
const REPORT_TIMEOUT: Duration = Duration::from_secs(10);

/// Requests have their client's `SocketAddr` as an extension.
pub(crate) fn installer_router(state: BootState) -> Router {
    Router::new()
        .route(TASK_PATH, get(task))
        .route(REPORT_PATH, post(report))
        .route(PHONE_HOME_PATH, post(phone_home))
        .with_state(state)
}

async fn task(State(state): State<BootState>, Extension(client): Extension<SocketAddr>) -> Response {
    respond(state.call(|ops| async move { ops.installer_task_by_address(client.ip()).await }).await)
}

async fn report(State(state): State<BootState>, Extension(client): Extension<SocketAddr>, body: Body) -> Response {
    let Ok(Ok(json)) = timeout(REPORT_TIMEOUT, to_bytes(body, MAX_REPORT_BYTES)).await else {
        return StatusCode::BAD_REQUEST.into_response();
    };
    let reported = state.call(|ops| async move { ops.installer_report_by_address(client.ip(), &json).await });
    respond(reported.await.map(|()| String::new()))
}

async fn phone_home(State(state): State<BootState>, Extension(client): Extension<SocketAddr>) -> Response {
    respond(state.call(|ops| async move { ops.phone_home_by_address(client.ip()).await }).await.map(|()| String::new()))
}

/// The controller's own words are for operators, so the host gets none.
fn respond(result: Result<String, OpError>) -> Response {
    match result {
        Ok(text) => return ([(CACHE_CONTROL, "no-store")], text).into_response(),
        Err(OpError::Conflict(_)) => StatusCode::CONFLICT,
        Err(OpError::InvalidArgument(_)) => StatusCode::BAD_REQUEST,
        Err(OpError::NotFound(_)) => StatusCode::NOT_FOUND,
        Err(_) => StatusCode::SERVICE_UNAVAILABLE,
    }
    .into_response()
}
