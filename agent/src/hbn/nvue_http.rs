//! One request to NVUE's REST interface, over HTTP with a pinned certificate. `apply` configures NVUE with it; `hbn`
//! and `health` only read.

use std::{path::PathBuf, time::Duration};

use data_encoding::BASE64;
use http_body_util::Full;
use hyper::{Method, Request, body::Bytes, header};
use serde_json::Value;

use crate::{
    config::NvueRest,
    https::{SendFault, Server},
    parse::excerpt,
};

/// What NVUE's web server answered: a status and, mostly, JSON.
#[derive(Debug)]
pub(crate) struct Reply {
    pub(crate) status: u16,
    pub(crate) body: Value,
}

/// Why NVUE gave no answer to a request.
#[derive(Debug, thiserror::Error)]
pub(crate) enum HttpFault {
    #[error("cannot read {path}: {reason}")]
    Settings { path: PathBuf, reason: String },
    #[error("NVUE at {url} cannot be reached: {reason}")]
    Connect { url: String, reason: String },
    #[error("NVUE at {url} did not answer within {} s", limit.as_secs_f32())]
    TimedOut { url: String, limit: Duration },
    #[error("NVUE at {url} broke the connection: {reason}")]
    Broken { url: String, reason: String },
}

impl HttpFault {
    /// The request never reached NVUE.
    pub(crate) fn never_sent(&self) -> bool {
        matches!(self, Self::Settings { .. } | Self::Connect { .. })
    }
}

/// Path with the same content as `nv show system -o json`.
pub(super) const SYSTEM: &str = "/nvue_v1/system";

/// Whether NVUE answers at all.
pub(crate) async fn answers(rest: &NvueRest, limit: Duration) -> Result<(), String> {
    get(rest, SYSTEM, limit).await.map(drop)
}

/// What NVUE has at a path, as text.
pub(super) async fn get(rest: &NvueRest, path: &str, limit: Duration) -> Result<String, String> {
    match send(rest, Method::GET, path, None, limit).await {
        Ok(Reply { status: 200..=299, body }) => Ok(body.to_string()),
        Ok(Reply { status, .. }) => Err(format!("NVUE at {} answers with status {status}", rest.url)),
        Err(fault) => Err(fault.to_string()),
    }
}

/// Sends one request on a connection of its own.
pub(crate) async fn send(
    rest: &NvueRest,
    method: Method,
    path: &str,
    body: Option<&Value>,
    limit: Duration,
) -> Result<Reply, HttpFault> {
    let answer = tokio::time::timeout(limit, connect_and_send(rest, method, path, body)).await;
    answer.unwrap_or_else(|_| Err(HttpFault::TimedOut { url: rest.url.clone(), limit }))
}

async fn connect_and_send(
    rest: &NvueRest,
    method: Method,
    path: &str,
    body: Option<&Value>,
) -> Result<Reply, HttpFault> {
    let unreachable = |reason: String| HttpFault::Connect { url: rest.url.clone(), reason };
    let broken = |reason: String| HttpFault::Broken { url: rest.url.clone(), reason };
    let uri: hyper::Uri = rest.url.parse().map_err(|_| unreachable("its URL is not valid".into()))?;
    let host = uri.host().unwrap_or_default();
    let secure = uri.scheme_str() != Some("http");
    let port = uri.port_u16().unwrap_or(8765);
    let secret = types::read_secret(&rest.password_file, crate::MAX_FILE_BYTES)
        .map_err(|error| HttpFault::Settings { path: rest.password_file.clone(), reason: error.to_string() })?;
    let login = BASE64.encode(format!("{}:{secret}", rest.user).as_bytes());
    let request = Request::builder()
        .method(method)
        .uri(path)
        .header(header::HOST, format!("{host}:{port}"))
        .header(header::AUTHORIZATION, format!("Basic {login}"))
        .header(header::CONTENT_TYPE, "application/json")
        .body(Full::new(body.map(|body| Bytes::from(body.to_string())).unwrap_or_default()))
        .map_err(|error| broken(error.to_string()))?;

    let server = Server { name: "NVUE", host, port, certificate: secure.then_some(&rest.certificate) };
    let (status, bytes) = server.send(request).await.map_err(|fault| match fault {
        SendFault::Certificate(reason) => HttpFault::Settings { path: rest.certificate.clone(), reason },
        SendFault::Connect(reason) => unreachable(reason),
        SendFault::Broken(reason) => broken(reason),
    })?;
    // A body that is not JSON must not count as an empty response.
    let text = || Value::String(excerpt(&String::from_utf8_lossy(&bytes)));
    Ok(Reply { status, body: serde_json::from_slice(&bytes).unwrap_or_else(|_| text()) })
}
