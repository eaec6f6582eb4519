//! Why an operation was refused or failed. Each interface converts this to its own errors, in one place.

use std::fmt::Display;

use fleet::InstanceId;
use proto::{ConfigVersion, MachineId};
use store::StoreError;

use super::reason::Reason;
use crate::{
    act::WorkFault,
    network::{AddressError, SecurityGroupError, VpcError},
    rule_packs::CanaryError,
};

/// The error of every operation. Its text is for the caller.
#[derive(Debug, Clone, thiserror::Error)]
pub enum OpError {
    /// The request is invalid, whatever the state of the site.
    #[error("{0}")]
    InvalidArgument(String),
    /// Something that the request names does not exist. A DPU that gets this for itself isolates its host.
    #[error("{0}")]
    NotFound(String),
    /// A name, an id or an address is in use.
    #[error("{0}")]
    AlreadyExists(String),
    /// The state of the site does not allow it now.
    #[error("{0}")]
    FailedPrecondition(String),
    /// The caller may not do this.
    #[error("{0}")]
    PermissionDenied(String),
    /// A pool is used up, or a limit is reached.
    #[error("{0}")]
    Exhausted(String),
    /// Another caller has taken over in the meantime.
    #[error("{0}")]
    Conflict(String),
    /// The same call can succeed later.
    #[error("{0}")]
    Unavailable(String),
    /// A defect of the controller.
    #[error("{0}")]
    Internal(String),
    /// The host to allocate has an instance: another caller was faster.
    #[error("host {host} has instance {instance}")]
    HostTaken {
        /// The requested host.
        host: MachineId,
        /// The instance that it has.
        instance: InstanceId,
    },
    /// The host has no instance, but its state or its health prevents one.
    #[error("host {host} cannot be allocated: {reason}")]
    Unallocatable {
        /// The requested host.
        host: MachineId,
        /// Why, as far as the caller may know.
        reason: String,
    },
    /// An event belongs to an earlier state of its host.
    #[error("this is not of the run that {host} is in: it is in {state} since {version}")]
    StaleEvent {
        /// Name of the host.
        host: String,
        /// Its present state.
        state: String,
        /// The version of that state.
        version: ConfigVersion,
        /// The version that the event names, truncated.
        run: String,
    },
    /// One request of a batch was refused, and with it all of them.
    #[error("instance_requests[{index}]: {error}")]
    InBatch {
        /// Its position in the batch.
        index: usize,
        /// Why.
        error: Box<OpError>,
    },
    /// A refusal that clients tell from others of its kind.
    #[error("{error}")]
    Because {
        /// The word of a [`Reason`], such as `quota_exceeded`.
        reason: &'static str,
        /// The refusal.
        error: Box<OpError>,
    },
    /// The store refused or failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Returns the error for an invalid field of a request. Only its message names the field: an operation that returns a
/// `DetailedError` uses `invalid_field` instead.
pub fn invalid(field: &(impl Display + ?Sized), error: impl Display) -> OpError {
    OpError::InvalidArgument(format!("{field}: {error}"))
}

impl OpError {
    /// Adds the reason by which clients tell this refusal from others of its kind.
    pub(crate) fn because(self, reason: Reason) -> Self {
        Self::Because { reason: reason.as_str(), error: Box::new(self) }
    }

    /// Gives the reason `name_taken` to the store's refusal of a new name. Any other error is returned as it is.
    pub(super) fn for_new_name(self) -> Self {
        if matches!(self, Self::Store(StoreError::Taken { .. })) { self.because(Reason::NameTaken) } else { self }
    }

    /// Returns true if the operation has given this reason. Most errors have only their kind, and no reason.
    #[must_use]
    pub fn is_because(&self, reason: Reason) -> bool {
        matches!(self, Self::Because { reason: given, .. } if *given == reason.as_str())
    }
}

impl From<fleet::UnreadableFinding> for OpError {
    fn from(error: fleet::UnreadableFinding) -> Self {
        Self::FailedPrecondition(format!("{error}: `sitectl host explain` names the way out"))
    }
}

impl From<fleet::UnknownHost> for OpError {
    fn from(error: fleet::UnknownHost) -> Self {
        Self::Store(error.into())
    }
}

impl From<fleet::AmbiguousName> for OpError {
    fn from(error: fleet::AmbiguousName) -> Self {
        Self::InvalidArgument(error.to_string())
    }
}

impl From<AddressError> for OpError {
    fn from(error: AddressError) -> Self {
        match error {
            AddressError::Store(error) => OpError::Store(error),
            AddressError::UsedUp { .. } | AddressError::Vlan(_) => OpError::Exhausted(error.to_string()),
            AddressError::Held(_) => OpError::AlreadyExists(error.to_string()),
            AddressError::Unusable { .. } => OpError::InvalidArgument(error.to_string()),
        }
    }
}

impl From<SecurityGroupError> for OpError {
    fn from(error: SecurityGroupError) -> Self {
        match error {
            SecurityGroupError::Store(error) => OpError::Store(error),
            SecurityGroupError::Unknown { .. } => OpError::NotFound(error.to_string()),
            SecurityGroupError::InUse { .. } => OpError::FailedPrecondition(error.to_string()),
        }
    }
}

impl From<VpcError> for OpError {
    fn from(error: VpcError) -> Self {
        match error {
            VpcError::Store(error) => OpError::Store(error),
            VpcError::Overlap { .. } => OpError::AlreadyExists(error.to_string()),
            VpcError::Prefix { .. } | VpcError::Unlike { .. } => OpError::InvalidArgument(error.to_string()),
            VpcError::InUse { .. }
            | VpcError::SegmentInUse { .. }
            | VpcError::Held { .. }
            | VpcError::NotRouted(_)
            | VpcError::Peered { .. } => OpError::FailedPrecondition(error.to_string()),
            VpcError::Pool(_) => OpError::Exhausted(error.to_string()),
        }
    }
}

impl From<WorkFault> for OpError {
    fn from(error: WorkFault) -> Self {
        let text = error.to_string();
        match error {
            WorkFault::Taken { .. } | WorkFault::Over { .. } | WorkFault::Late { .. } => {
                OpError::FailedPrecondition(text)
            }
            WorkFault::NoSuchLease { .. } => OpError::InvalidArgument(text),
            WorkFault::LostLease { .. } => OpError::Conflict(text),
            WorkFault::Doubled { .. } => OpError::AlreadyExists(text),
        }
    }
}

impl From<CanaryError> for OpError {
    fn from(error: CanaryError) -> Self {
        match error {
            CanaryError::Store(error) => OpError::Store(error),
            error => OpError::FailedPrecondition(error.to_string()),
        }
    }
}
