//! Why a configuration is refused, and the limit for its files.

use std::path::Path;

/// Why a config file is refused.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// It cannot be read.
    #[error("cannot read {path}: {fault}")]
    Read {
        /// Path of the file, as it was configured.
        path: String,
        /// Why.
        fault: String,
    },
    /// It has invalid content.
    #[error("{path}: {fault}")]
    Wrong {
        /// Path of the file, as it was configured.
        path: String,
        /// All errors, one per line.
        fault: String,
    },
    /// The UEFI password cannot be determined.
    #[error("bmc.uefi_password_command: {0}")]
    UefiPassword(String),
}

/// Maximum size of a configuration file in bytes.
pub(super) const MAX_BYTES: u64 = 1 << 20;

pub(super) fn read_fault(path: &Path, error: &std::io::Error) -> ConfigError {
    ConfigError::Read { path: path.display().to_string(), fault: error.to_string() }
}
