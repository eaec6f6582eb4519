//! What an apply starts from, and how it ends.

use crate::state::{AppliedDir, Digest, Marker};

/// What a successful apply did.
pub(crate) struct Done {
    pub(crate) marker: Marker,
    /// Something other than versions changed, so the DPU has to settle again.
    pub(crate) changed: bool,
}

/// Why the target does not run, and what is known to run instead.
#[derive(Debug)]
pub(crate) struct ApplyFault {
    pub(crate) reason: String,
    /// The marker's whole configuration is known to run.
    pub(crate) former_runs: bool,
}

/// What is known about the DPU before a change.
pub(crate) struct FormerState<'a> {
    pub(crate) marker: Option<&'a Marker>,
    /// NVUE confirmed the marker's configuration, and nothing has happened since that could change it.
    pub(crate) verified: bool,
    pub(crate) applied: &'a AppliedDir,
}

impl FormerState<'_> {
    /// The NVUE text that the marker describes, if it is still there.
    pub(super) fn nvue(&self) -> Option<String> {
        let marker = self.marker?;
        self.applied.nvue().filter(|text| Digest::of(&[text.as_bytes()]) == marker.nvue)
    }
}
