//! Serves the answers that `sitectl bmc check --record` has saved.

use std::{collections::BTreeMap, fs, net::Ipv4Addr, path::Path, sync::Arc};

use anyhow::{Context as _, Result};
use axum::{
    Json, Router,
    extract::State,
    http::{Method, StatusCode, Uri},
    response::{IntoResponse as _, Response},
};
use serde_json::Value;
use tokio::net::TcpListener;

type Resources = BTreeMap<String, Value>;

/// A recorded BMC on a loopback port. It accepts any login and no change, and runs until its runtime ends.
#[derive(Debug, Clone)]
pub struct RecordedBmc {
    url: String,
}

impl RecordedBmc {
    /// Serves the recording in a directory.
    ///
    /// # Errors
    /// If the directory has no recording, or no port is available.
    pub async fn open(directory: &Path) -> Result<Self> {
        let file = directory.join("resources.json");
        let reading = || format!("read {}", file.display());
        let bytes = fs::read(&file).with_context(reading)?;
        Self::start(serde_json::from_slice(&bytes).with_context(reading)?).await
    }

    /// Serves resources by their paths. A number stands for an error with that status.
    ///
    /// # Errors
    /// If no port is available.
    pub async fn start(resources: BTreeMap<String, Value>) -> Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let url = format!("http://{}", listener.local_addr()?);
        let service = Router::new().fallback(answer).with_state(Arc::new(resources));
        tokio::spawn(async move { axum::serve(listener, service).await });
        Ok(Self { url })
    }

    /// Returns where clients reach it.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }
}

async fn answer(State(resources): State<Arc<Resources>>, method: Method, uri: Uri) -> Response {
    if method != Method::GET {
        return StatusCode::METHOD_NOT_ALLOWED.into_response();
    }
    let path = uri.path().trim_end_matches('/');
    let recorded = match uri.query() {
        Some(query) => resources.get(&format!("{path}?{query}")),
        None => resources.get(path),
    };
    match recorded {
        Some(Value::Number(status)) => {
            status.to_string().parse().unwrap_or(StatusCode::INTERNAL_SERVER_ERROR).into_response()
        }
        Some(resource) => Json(resource).into_response(),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}
