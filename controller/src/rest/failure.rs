//! The one form of all errors of the HTTP API.

use hyper::StatusCode;
use serde_json::Value;
use tonic::{Code, Status};

use crate::listen::shortened;

/// Why a request has failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Failure {
    pub(super) status: StatusCode,
    pub(super) code: Code,
    pub(super) message: String,
    /// The reason and the field, for the calls that give them.
    details: Vec<(&'static str, String)>,
}

impl Failure {
    /// A failure with the usual HTTP status of its code.
    pub(super) fn new(code: Code, message: impl AsRef<str>) -> Self {
        Self { status: meaning(code).1, code, message: shortened(message.as_ref()), details: Vec::new() }
    }

    pub(super) fn invalid(message: impl AsRef<str>) -> Self {
        Self::new(Code::InvalidArgument, message)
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
        let all = [("code", meaning(self.code).0), ("message", &self.message)].into_iter();
        Value::from_iter(all.chain(self.details.iter().map(|(name, text)| (*name, text.as_str())))).to_string()
    }
}

impl From<Status> for Failure {
    fn from(status: Status) -> Self {
        let detail = |(name, key)| Some((name, status.metadata().get(key)?.to_str().ok()?.to_owned()));
        let details = [("reason", proto::ERROR_REASON), ("field", proto::ERROR_FIELD)].into_iter().filter_map(detail);
        Self { details: details.collect(), ..Self::new(status.code(), status.message()) }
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
