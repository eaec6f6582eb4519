//! A DPU that runs a version which the site never assigned.

use proto::ConfigVersion;
use types::Timestamp;

/// Source of the alert for a held DPU.
pub const HELD_SOURCE: &str = "site-config-versions";

/// The versions of a held DPU, which the site never assigned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HeldVersions {
    /// Version of the managed-host network.
    pub observed_network_version: Option<ConfigVersion>,
    /// Version of the instance's network.
    pub observed_instance_version: Option<ConfigVersion>,
    /// When the site noticed it.
    pub since: Timestamp,
}
