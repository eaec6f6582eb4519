//! The table `[firmware_updates]` of the configuration.

use serde::Deserialize;

/// Whether hosts' firmware is compared with the catalogue, and updated without a request.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct FirmwareUpdateSettings {
    /// Reads the versions from the BMCs: daily, after each release, and when the catalogue changes.
    pub check: bool,
    /// Also lets the rules update outdated free hosts, and offers tenants the update.
    pub automatic: bool,
    /// A part of the version that DPUs' BMCs report for the wanted image, such as `2.9.1`. Without it, no image is outdated.
    pub dpu_image: Option<String>,
}
