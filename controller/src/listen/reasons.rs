//! Gives a reason to every error that has none yet, whichever layer has refused the call.

use app::ops::Reason;
use tonic::{
    Code, Status,
    codegen::http::{HeaderValue, Response},
    metadata::MetadataValue,
};

/// Returns the reason for a status that has none of its own.
pub(crate) fn general_reason(code: Code) -> Reason {
    match code {
        Code::InvalidArgument | Code::OutOfRange | Code::Unimplemented => Reason::Invalid,
        Code::NotFound => Reason::NotFound,
        Code::Unauthenticated => Reason::Unauthenticated,
        Code::PermissionDenied => Reason::Forbidden,
        // Operations give their limits a reason. What is left are rates and queues, which pass.
        Code::ResourceExhausted => Reason::TryAgain,
        Code::Aborted | Code::Unavailable | Code::Cancelled | Code::DeadlineExceeded => Reason::TryAgain,
        Code::AlreadyExists | Code::FailedPrecondition => Reason::Refused,
        Code::Internal | Code::Unknown | Code::DataLoss | Code::Ok => Reason::Internal,
    }
}

/// Returns a status with the word of a [`Reason`].
pub(crate) fn with_reason(mut status: Status, reason: &'static str) -> Status {
    status.metadata_mut().insert(proto::ERROR_REASON, MetadataValue::from_static(reason));
    status
}

/// Returns a gRPC response in which an error has a reason.
pub(super) fn with_general_reason<B>(mut response: Response<B>) -> Response<B> {
    let code = response.headers().get(Status::GRPC_STATUS).map_or(Code::Ok, |code| Code::from_bytes(code.as_bytes()));
    if code != Code::Ok {
        let reason = HeaderValue::from_static(general_reason(code).as_str());
        response.headers_mut().entry(proto::ERROR_REASON).or_insert(reason);
    }
    response
}
