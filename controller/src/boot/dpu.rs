//! The paths from which DPUs are installed: a bundle for each installation, and the files of the first boot.

use std::{convert::Infallible, net::SocketAddr, sync::Arc};

use app::{
    dpu_install::{DpuInstaller, PLAIN_BUNDLE},
    ops::{BundleRequest, OpError},
};
use axum::{
    Extension, Router,
    body::{Body, Bytes},
    extract::{Path, State},
    http::{
        Method, Request, StatusCode,
        header::{CACHE_CONTROL, CONTENT_LENGTH, CONTENT_TYPE},
    },
    response::{IntoResponse as _, Response},
    routing::{get, get_service},
};
use futures_util::{StreamExt as _, stream};
use proto::MachineId;
use tower::ServiceExt as _;
use tower_http::services::ServeFile;
use tracing::warn;

use super::routes::BootState;

/// The routes below `/dpu`.
pub(crate) fn dpu_router(state: BootState, installer: Arc<DpuInstaller>) -> Router {
    let plain = get_service(ServeFile::new(installer.bundle()));
    let mut router = Router::new().route(&format!("/dpu/files/{PLAIN_BUNDLE}"), plain);
    for (name, path) in installer.downloads() {
        router = router.route(&format!("/dpu/files/{name}"), get_service(ServeFile::new(path)));
    }
    router.route("/dpu/{dpu}/{file}", get(bundle)).with_state((state, installer))
}

/// NVIDIA's bundle, followed by the DPU's `bf.cfg`. Each download has a new token, so ranges are not offered.
async fn bundle(
    State((state, installer)): State<(BootState, Arc<DpuInstaller>)>,
    Extension(client): Extension<SocketAddr>,
    Path((dpu, file)): Path<(String, String)>,
    method: Method,
) -> Response {
    let (Ok(dpu), Some(installation)) = (dpu.parse::<MachineId>(), file.strip_suffix(".bfb").map(str::to_owned)) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    let opened = open(&installer).await;
    let answer = state.call(|ops| async move {
        let (length, bundle) = opened?;
        let request = BundleRequest {
            dpu: &dpu,
            installation: &installation,
            from: client.ip(),
            is_head: method == Method::HEAD,
        };
        Ok((length, bundle, ops.dpu_bf_cfg(&installer, &request).await?))
    });
    match answer.await {
        Ok((length, bundle, bf_cfg)) => {
            let length = (length + bf_cfg.len() as u64).to_string();
            let body = bundle.into_data_stream().chain(stream::iter([Ok(Bytes::from(bf_cfg))]));
            let headers = [
                (CONTENT_LENGTH, length.as_str()),
                (CONTENT_TYPE, "application/octet-stream"),
                (CACHE_CONTROL, "no-store"),
            ];
            (headers, Body::from_stream(body)).into_response()
        }
        Err(error) => {
            if let Some(times) = state.failures.now() {
                warn!(%client, %error, times, "a DPU's BFB image is not served");
            }
            match error {
                OpError::NotFound(_) => StatusCode::NOT_FOUND,
                OpError::PermissionDenied(_) => StatusCode::FORBIDDEN,
                _ => StatusCode::SERVICE_UNAVAILABLE,
            }
            .into_response()
        }
    }
}

/// Returns the bundle's length and content. The bundle erases its DPU, so all that the DPU needs next has to be there too.
async fn open(installer: &DpuInstaller) -> Result<(u64, Body), OpError> {
    if let Some(fault) = installer.missing().into_iter().next() {
        return Err(OpError::Unavailable(fault));
    }
    let served: Result<_, Infallible> = ServeFile::new(installer.bundle()).oneshot(Request::new(Body::empty())).await;
    let Ok(file) = served;
    let length = file.headers().get(CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse().ok());
    match length.filter(|_| file.status() == StatusCode::OK) {
        Some(length) => Ok((length, Body::new(file.into_body()))),
        None => Err(OpError::Unavailable(format!("cannot read {}", installer.bundle().display()))),
    }
}
