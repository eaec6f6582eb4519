//! Why a DHCP server could not be changed.

use std::{io, path::PathBuf};

/// Why the DHCP server could not be changed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DhcpFault {
    #[error("cannot write {path} for the DHCP server: {source}")]
    File { path: PathBuf, source: io::Error },
    #[error("the DHCP server refused its configuration: {reason}")]
    Refused { reason: String },
    #[error("the DHCP server is missing: {reason}; the agent brings its own with `dhcp.server = \"builtin\"`")]
    Missing { reason: String },
    #[error("the DHCP server did not {verb}: {reason}")]
    Command { verb: &'static str, reason: String },
}
