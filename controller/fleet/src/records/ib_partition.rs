//! An InfiniBand partition of a tenant.

use proto::{ConfigVersion, forge};
use types::infiniband::PKey;

use crate::ids::IbPartitionId;

/// A tenant's private network on InfiniBand.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct IbPartition {
    /// Id.
    pub id: IbPartitionId,
    /// Whose instances may be in it.
    pub tenant: String,
    /// No other partition has it, deleted ones included.
    pub pkey: PKey,
    /// Name, description, labels.
    pub metadata: forge::Metadata,
    /// Increases with every change.
    pub version: ConfigVersion,
    /// It is deleted, and stays until no port has its key.
    pub is_terminating: bool,
}

impl IbPartition {
    /// One that is not deleted.
    #[must_use]
    pub fn new(
        id: IbPartitionId,
        tenant: String,
        pkey: PKey,
        metadata: forge::Metadata,
        version: ConfigVersion,
    ) -> Self {
        Self { id, tenant, pkey, metadata, version, is_terminating: false }
    }
}
