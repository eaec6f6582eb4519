//! Why a request to a BMC failed, before it is worded for operators.

use nv_redfish_bmc_http::{CacheableError, ModificationDecodeError, RejectedUriReferenceError, RequestError};
use nv_redfish_core::RepairError;
use reqwest::{StatusCode, Url};
use types::Timestamp;

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WireError {
    /// No complete response.
    #[error(transparent)]
    Http(#[from] reqwest::Error),
    /// Requests may not be sent now.
    #[error("requests to BMCs may not be sent now")]
    Closed,
    /// The login was refused, and is not tried again before `next`.
    #[error("not let in: {message}")]
    Login { message: String, next: Timestamp },
    /// It was not sent or not executed, and can be tried again.
    #[error("{0}")]
    NotReady(String),
    /// It was not sent, because an earlier response with this status asked for a pause.
    #[error("{status} until {until}")]
    Paused { status: StatusCode, until: Timestamp },
    /// An error status.
    #[error("{path}: {status}")]
    Refused { path: String, status: StatusCode, body: String },
    /// A response that is no valid Redfish.
    #[error("{0}")]
    Unexpected(String),
}

impl WireError {
    /// `If-Match` was missing, or its ETag was not the current one.
    pub(crate) fn wants_etag(&self) -> bool {
        matches!(
            self,
            Self::Refused { status: StatusCode::PRECONDITION_FAILED | StatusCode::PRECONDITION_REQUIRED, .. }
        )
    }

    /// The error for a response from `url` that nv-redfish did not accept.
    pub(super) fn of(url: &Url, error: ModificationDecodeError) -> Self {
        let path = url.path().to_owned();
        match error {
            ModificationDecodeError::InvalidResponse { status, text, .. } => Self::Refused { path, status, body: text },
            ModificationDecodeError::Json(_) => Self::Unexpected(format!("{path} is not valid JSON")),
            error => Self::Unexpected(format!("{path}: {error}")),
        }
    }
}

impl nv_redfish_core::BmcError for WireError {}

impl From<RepairError<Self>> for WireError {
    fn from(error: RepairError<Self>) -> Self {
        match error {
            RepairError::Transport(error) => error,
            RepairError::Decode(error) => Self::Unexpected(error.to_string()),
        }
    }
}

impl RequestError for WireError {
    fn rejected_uri_reference(error: RejectedUriReferenceError) -> Self {
        Self::Unexpected(error.reason)
    }
}

impl CacheableError for WireError {
    fn is_cached(&self) -> bool {
        false
    }

    fn cache_miss() -> Self {
        Self::cache_error("nothing is cached".into())
    }

    fn cache_error(reason: String) -> Self {
        Self::Unexpected(reason)
    }
}
