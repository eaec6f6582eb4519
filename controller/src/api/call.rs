//! The two ends of a gRPC call: who calls, and how an [`OpError`] becomes a status.

use app::ops::{Caller, OpError, Role};
use store::StoreError;
use tonic::{Code, Request, Status};

/// The caller of a request; anybody if the request has not passed a gatekeeper.
pub(super) fn caller_of<T>(request: &Request<T>) -> Caller {
    request.extensions().get().cloned().unwrap_or_else(|| Caller::new(Role::Anybody, None))
}

/// The caller and the message of a request.
pub(super) fn split<T>(mut request: Request<T>) -> (Caller, T) {
    (request.extensions_mut().remove().unwrap_or_else(|| Caller::new(Role::Anybody, None)), request.into_inner())
}

/// The status for agents and tenants. A row that the store misses is never `NOT_FOUND`: a DPU that gets it isolates its
/// host, so only an operation that has looked for the DPU may return it.
pub(super) fn forge_status(error: OpError) -> Status {
    Status::new(code(&error, Code::FailedPrecondition), error.to_string())
}

/// The status for operators.
pub(crate) fn site_status(error: OpError) -> Status {
    Status::new(code(&error, Code::NotFound), error.to_string())
}

/// Also logs failures of the database. `missing` is the code for a row that the store misses.
fn code(error: &OpError, missing: Code) -> Code {
    match error {
        OpError::InvalidArgument(_) => Code::InvalidArgument,
        OpError::NotFound(_) => Code::NotFound,
        OpError::AlreadyExists(_) => Code::AlreadyExists,
        OpError::FailedPrecondition(_)
        | OpError::HostTaken { .. }
        | OpError::Unallocatable { .. }
        | OpError::StaleEvent { .. } => Code::FailedPrecondition,
        OpError::PermissionDenied(_) => Code::PermissionDenied,
        OpError::Exhausted(_) => Code::ResourceExhausted,
        OpError::Conflict(_) => Code::Aborted,
        OpError::Unavailable(_) => Code::Unavailable,
        OpError::Internal(_) => Code::Internal,
        OpError::InBatch { error, .. } => code(error, missing),
        OpError::Store(error) => match error {
            StoreError::Missing { .. } => missing,
            StoreError::Conflict { .. } => Code::Aborted,
            StoreError::Nul { .. } => Code::InvalidArgument,
            StoreError::Taken { .. } | StoreError::OtherDpu { .. } | StoreError::Shared { .. } => Code::AlreadyExists,
            StoreError::Leaving { .. } | StoreError::NoReason | StoreError::Paused => Code::FailedPrecondition,
            StoreError::Unavailable { .. } | StoreError::Gone { .. } => {
                tracing::warn!("{error}");
                Code::Unavailable
            }
            StoreError::Open { .. } | StoreError::Unreadable { .. } | StoreError::Failed { .. } => {
                tracing::error!("{error}");
                Code::Internal
            }
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_row_never_isolates_a_host() {
        let missing = OpError::Store(StoreError::Missing { what: "host", id: "h1".to_owned() });
        let in_batch = OpError::InBatch { index: 2, error: Box::new(missing.clone()) };
        for (error, message) in
            [(missing, "there is no host `h1`"), (in_batch, "instance_requests[2]: there is no host `h1`")]
        {
            let (forge, site) = (forge_status(error.clone()), site_status(error));
            assert_eq!((forge.code(), forge.message()), (Code::FailedPrecondition, message));
            assert_eq!((site.code(), site.message()), (Code::NotFound, message));
        }
    }
}
