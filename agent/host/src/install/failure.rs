//! Why an installation has failed, for the tenant.

use std::fmt::Display;

use types::installer::FailureCause;

#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) cause: FailureCause,
    /// Never has the URL.
    pub(crate) detail: String,
}

impl Failure {
    pub(super) fn new(cause: FailureCause, detail: impl Display) -> Self {
        Self { cause, detail: format!("{detail:#}") }
    }

    pub(super) fn invalid(detail: impl Display) -> Self {
        Self::new(FailureCause::InvalidImage, detail)
    }

    pub(super) fn disk(detail: impl Display) -> Self {
        Self::new(FailureCause::Disk, detail)
    }

    pub(crate) fn other(detail: impl Display) -> Self {
        Self::new(FailureCause::Other, detail)
    }
}

/// A size for people.
pub(super) fn mebibytes(bytes: u64) -> String {
    format!("{} MiB", bytes.div_ceil(1 << 20))
}
