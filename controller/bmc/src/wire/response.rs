//! A BMC's response. Those that deviate from the Redfish specification are normalised before nv-redfish decodes them.

use reqwest::{
    StatusCode, Url,
    header::{self, AsHeaderName, HeaderMap},
};
use serde_json::Value;

/// A response, not decoded yet.
pub(super) struct RawResponse {
    pub(super) url: Url,
    pub(super) status: StatusCode,
    pub(super) headers: HeaderMap,
    pub(super) body: Vec<u8>,
}

impl RawResponse {
    /// The body as JSON; null if it is not JSON.
    pub(super) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_default()
    }

    /// A header as text.
    pub(super) fn header(&self, name: impl AsHeaderName) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    /// A response that names a task or job becomes 202 with its path in `Location`; one without JSON becomes 204. Only
    /// the path of `Location` counts, because some BMCs have another name for themselves.
    pub(super) fn normalised(mut self) -> Self {
        let (body, location) = (self.json(), self.headers.remove(header::LOCATION));
        let location = location.as_ref().and_then(|location| location.to_str().ok());
        let task = [body["@odata.id"].as_str(), location, body["TaskMonitor"].as_str()]
            .into_iter()
            .flatten()
            .find(|path| is_task(path));
        let named = task.or(location).and_then(|path| self.url.join(path).ok());
        let named = named.and_then(|url| path_and_query(&url).parse().ok());
        self.status = match (task, &named) {
            _ if !self.status.is_success() => self.status,
            (Some(_), Some(_)) => StatusCode::ACCEPTED,
            // The path of a task monitor can be any.
            (_, Some(_)) if self.status == StatusCode::ACCEPTED => StatusCode::ACCEPTED,
            (_, None) if self.status == StatusCode::ACCEPTED => StatusCode::NO_CONTENT,
            _ if body.is_null() => StatusCode::NO_CONTENT,
            _ => self.status,
        };
        self.headers.extend(named.map(|path| (header::LOCATION, path)));
        self
    }
}

/// Path and query of a URL.
pub(crate) fn path_and_query(url: &Url) -> String {
    url.query().map_or_else(|| url.path().to_owned(), |query| format!("{}?{query}", url.path()))
}

fn is_task(path: &str) -> bool {
    ["/Tasks/", "/TaskMonitor", "/Jobs/", "/JID_"].iter().any(|part| path.contains(part))
}
