//! What one attempt to install is given.

use types::{
    MacAddress,
    installer::{Install, Setup},
};

/// [`Job::unit_bytes`] on real disks.
pub(crate) const MEBIBYTE: u64 = 1 << 20;

/// An attempt to install.
pub(crate) struct Job<'a> {
    pub(crate) task: &'a Install,
    /// Without it, the system is set up for the metadata service instead of a config drive.
    pub(crate) setup: Option<&'a Setup>,
    /// The URL of the metadata service. Its path can be a secret.
    pub(crate) metadata: &'a str,
    /// The port that the host has booted from.
    pub(crate) mac: MacAddress,
    /// The config drive is measured and aligned in these.
    pub(crate) unit_bytes: u64,
}
