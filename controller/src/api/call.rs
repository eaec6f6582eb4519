//! The two ends of a gRPC call: who calls, and how an [`OpError`] becomes a status.

use std::sync::Arc;

use app::ops::{Caller, DetailedError, OpError, Operations, Reason, Role};
use fleet::SiteCache;
use store::StoreError;
use tonic::{Code, Request, Response, Status, metadata::MetadataValue};

use crate::listen::{general_reason, with_reason};

/// A service, whose requests have callers.
pub(super) trait Callers {
    /// The role for a request that has passed no gatekeeper. In a running controller it permits nothing.
    fn unnamed(&self) -> &Role;

    /// The caller of a request.
    fn caller_of<T>(&self, request: &Request<T>) -> Caller {
        request.extensions().get().cloned().unwrap_or_else(|| Caller::new(self.unnamed().clone(), None))
    }

    /// The caller and the message of a request.
    fn split<T>(&self, mut request: Request<T>) -> (Caller, T) {
        let caller = request.extensions_mut().remove();
        (caller.unwrap_or_else(|| Caller::new(self.unnamed().clone(), None)), request.into_inner())
    }

    /// The operations that it serves.
    fn operations(&self) -> &Operations;

    /// The whole site and the message of a request, if its caller may see that.
    async fn for_reader<T>(&self, request: Request<T>) -> Result<(Arc<SiteCache>, T), Status> {
        let (caller, message) = self.split(request);
        Ok((self.operations().view(&caller).await.map_err(site_status)?, message))
    }
}

/// The caller of pages and metrics. It may read the whole site, and gets no tenant's secrets.
pub(crate) fn viewer() -> Caller {
    Caller::new(Role::Viewer, None)
}

/// A request of a page.
pub(crate) fn as_viewer<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.extensions_mut().insert(viewer());
    request
}

/// Adds a warning to a response.
pub(super) fn warned<T>(warning: Option<String>, answer: Result<Response<T>, Status>) -> Result<Response<T>, Status> {
    let mut response = answer?;
    if let Some(warning) = warning {
        response.metadata_mut().insert_bin(proto::WARNING, MetadataValue::from_bytes(warning.as_bytes()));
    }
    Ok(response)
}

/// Returns the status for an error, with its reason and its field. `missing` is the code for a row that the store misses.
fn status_of(refusal: &DetailedError, missing: Code) -> Status {
    let error = refusal.error();
    let code = code(error, missing);
    let mut status = with_reason(Status::new(code, error.to_string()), reason_of(error, code));
    let field = refusal.field().map(|field| match error {
        OpError::InBatch { index, .. } => format!("instance_requests[{index}].{field}"),
        _ => field.to_owned(),
    });
    if let Some(field) = field.and_then(|field| field.parse().ok()) {
        status.metadata_mut().insert(proto::ERROR_FIELD, field);
    }
    status
}

/// Returns the reason that the operation has given, or else the one for the error's kind.
fn reason_of(error: &OpError, code: Code) -> &'static str {
    let reason = match error {
        OpError::Because { reason, .. } => return reason,
        OpError::InBatch { error, .. } => return reason_of(error, code),
        OpError::Exhausted(_) => Reason::LimitReached,
        OpError::Store(StoreError::Paused) => Reason::TryAgain,
        _ => general_reason(code),
    };
    reason.as_str()
}

/// The status for agents and tenants. A row that the store misses is never `NOT_FOUND`: a DPU that gets it isolates its
/// host, so only an operation that has looked for the DPU may return it.
pub(super) fn forge_status(error: impl Into<DetailedError>) -> Status {
    status_of(&error.into(), Code::FailedPrecondition)
}

/// The status for the calls of the service `Site`.
pub(crate) fn site_status(error: impl Into<DetailedError>) -> Status {
    status_of(&error.into(), Code::NotFound)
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
        OpError::InBatch { error, .. } | OpError::Because { error, .. } => code(error, missing),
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
    fn the_field_comes_from_the_error_and_never_from_its_message() {
        let field_of = |refusal: DetailedError| site_status(refusal).metadata().get(proto::ERROR_FIELD).cloned();
        assert_eq!(field_of(app::ops::invalid_field("name", "is missing")).unwrap(), "name");
        assert_eq!(field_of(app::ops::invalid_field("rules[1].source", "is missing")).unwrap(), "rules[1].source");
        assert!(field_of(OpError::Unavailable("timeout: try again".to_owned()).into()).is_none());
    }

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
