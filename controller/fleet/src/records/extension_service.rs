//! Services that a tenant runs on its instance's DPUs.

use std::fmt;

use proto::ConfigVersion;
use serde::{Deserialize, Serialize};
use types::Timestamp;

use crate::ids::ExtensionServiceId;

/// One version of an extension service. It never changes.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExtensionService {
    /// The same for all its versions.
    pub id: ExtensionServiceId,
    /// As its tenant calls it.
    pub name: String,
    /// Whose instances may run it.
    pub tenant: String,
    /// Rises with each change.
    pub version: ConfigVersion,
    /// The pod's manifest, which can contain the tenant's secrets.
    pub data: String,
}

impl fmt::Debug for ExtensionService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.name, self.version)
    }
}

/// The extension services of an instance. They are copies, so that the host's record has all that its DPUs are told.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstanceServices {
    /// Increases with every change of `wanted`.
    pub version: ConfigVersion,
    /// The services that the tenant has requested.
    pub wanted: Vec<ExtensionService>,
    /// Those that DPUs may still run, and since when they should not.
    pub removed: Vec<(ExtensionService, Timestamp)>,
}
