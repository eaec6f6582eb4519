//! The one form of all errors of the HTTP API.

use hyper::StatusCode;
use serde_json::Value;
use tonic::{Code, Status};

use crate::listen::{general_reason, shortened};

/// Why a request has failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Failure {
    pub(super) status: StatusCode,
    pub(super) code: Code,
    pub(super) message: String,
    /// The word by which clients tell it from others.
    reason: String,
    /// The refused field, for the calls that name one.
    field: Option<String>,
    /// The seconds after which the request should be repeated.
    pub(super) retry_after: Option<u32>,
}

impl Failure {
    /// A failure with the usual HTTP status of its code.
    pub(super) fn new(code: Code, message: impl AsRef<str>) -> Self {
        Self {
            status: meaning(code).1,
            code,
            message: shortened(message.as_ref()),
            reason: general_reason(code).as_str().to_owned(),
            field: None,
            retry_after: None,
        }
    }

    pub(super) fn invalid(message: impl AsRef<str>) -> Self {
        Self::new(Code::InvalidArgument, message)
    }

    /// Refuses a place in a request.
    pub(super) fn invalid_at(place: &str, why: impl std::fmt::Display) -> Self {
        Self::invalid(format!("{place}: {why}")).with_field(place)
    }

    /// Names the refused field, if the text looks like the path of one.
    pub(super) fn with_field(mut self, path: &str) -> Self {
        const MAX_PATH_BYTES: usize = 128;
        let is_of_path = |byte: u8| byte.is_ascii_alphanumeric() || b"_.[]".contains(&byte);
        if path.len() <= MAX_PATH_BYTES && path.bytes().all(is_of_path) {
            self.field = Some(path.to_owned());
        }
        self
    }

    pub(super) fn internal(cause: impl ToString) -> Self {
        let cause = cause.to_string();
        tracing::error!(cause, "an HTTP request cannot be transcoded");
        Self::new(Code::Internal, cause)
    }

    /// For what HTTP has a more exact status for than gRPC.
    pub(super) fn with_status(self, status: StatusCode) -> Self {
        Self { status, ..self }
    }

    pub(super) fn json(&self) -> String {
        let always = [("code", meaning(self.code).0), ("message", &self.message), ("reason", &self.reason)];
        let field = self.field.as_deref().map(|field| ("field", field));
        Value::from_iter(always.into_iter().chain(field)).to_string()
    }
}

impl From<Status> for Failure {
    fn from(status: Status) -> Self {
        let detail = |key: &str| Some(status.metadata().get(key)?.to_str().ok()?.to_owned());
        let reason = detail(proto::ERROR_REASON).unwrap_or_else(|| general_reason(status.code()).as_str().to_owned());
        let retry_after = detail(proto::RETRY_AFTER).and_then(|seconds| seconds.parse().ok());
        Self { reason, retry_after, field: detail(proto::ERROR_FIELD), ..Self::new(status.code(), status.message()) }
    }
}

/// The standard name of a gRPC code, and its HTTP status.
fn meaning(code: Code) -> (&'static str, StatusCode) {
    match code {
        Code::InvalidArgument => ("INVALID_ARGUMENT", StatusCode::BAD_REQUEST),
        Code::Unauthenticated => ("UNAUTHENTICATED", StatusCode::UNAUTHORIZED),
        Code::PermissionDenied => ("PERMISSION_DENIED", StatusCode::FORBIDDEN),
        Code::NotFound => ("NOT_FOUND", StatusCode::NOT_FOUND),
        Code::AlreadyExists => ("ALREADY_EXISTS", StatusCode::CONFLICT),
        Code::FailedPrecondition => ("FAILED_PRECONDITION", StatusCode::CONFLICT),
        Code::Aborted => ("ABORTED", StatusCode::CONFLICT),
        // Only tonic uses this code, for a message above the limit.
        Code::OutOfRange => ("OUT_OF_RANGE", StatusCode::PAYLOAD_TOO_LARGE),
        Code::ResourceExhausted => ("RESOURCE_EXHAUSTED", StatusCode::TOO_MANY_REQUESTS),
        Code::Unimplemented => ("UNIMPLEMENTED", StatusCode::NOT_IMPLEMENTED),
        Code::Unavailable => ("UNAVAILABLE", StatusCode::SERVICE_UNAVAILABLE),
        Code::Cancelled => ("CANCELLED", StatusCode::SERVICE_UNAVAILABLE),
        Code::DeadlineExceeded => ("DEADLINE_EXCEEDED", StatusCode::GATEWAY_TIMEOUT),
        Code::Internal | Code::Unknown | Code::DataLoss | Code::Ok => ("INTERNAL", StatusCode::INTERNAL_SERVER_ERROR),
    }
}
