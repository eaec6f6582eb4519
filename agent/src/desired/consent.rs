//! Keeps what decides whether the DPU takes templates that lose ways which its configuration permits.
//!
//! New templates need consent for that. Those that the DPU runs already are never refused, because a refusal would hold
//! back each later change of its tenant and bring no way back.

use std::path::{Path, PathBuf};

use crate::state::write_private;

/// A file of this name in the DPU's own directory of templates is the operator's consent.
pub(super) const CONSENT_FILE: &str = "allow-losses";
const MAX_DIGEST_BYTES: u64 = 1024;
/// An error or an alert names at most this many ways.
const MAX_NAMED: usize = 3;

/// Remembers, also over a restart, from which templates the host last had its network.
pub(super) struct RunningTemplates {
    file: PathBuf,
    digest: Option<String>,
    is_stored: bool,
}

impl RunningTemplates {
    pub(super) fn open(state_dir: &Path) -> Self {
        let file = state_dir.join("applied/templates");
        let digest = types::read_text(&file, MAX_DIGEST_BYTES).ok();
        Self { file, is_stored: digest.is_some(), digest }
    }

    /// Returns false on a new DPU, and after an agent that kept no such record.
    pub(super) fn is_known(&self) -> bool {
        self.digest.is_some()
    }

    pub(super) fn are(&self, digest: &str) -> bool {
        self.digest.as_deref() == Some(digest)
    }

    pub(super) fn set(&mut self, digest: &str) {
        if !self.are(digest) {
            self.digest = Some(digest.to_owned());
            self.is_stored = false;
        }
    }

    /// Writes the record if it has changed or is gone. After a failure, the next call tries again.
    pub(super) fn store(&mut self) {
        if self.is_stored && self.file.exists() {
            return;
        }
        match write_private(&self.file, self.digest.as_deref().unwrap_or_default().as_bytes()) {
            Ok(()) => self.is_stored = true,
            Err(error) => tracing::warn!("{} cannot be written: {error}", self.file.display()),
        }
    }
}

/// Words the first lost ways, and counts the others.
pub(super) fn summary(lost_ways: &[String]) -> String {
    let named = lost_ways.get(..MAX_NAMED).unwrap_or(lost_ways).join("; ");
    match lost_ways.len().saturating_sub(MAX_NAMED) {
        0 => named,
        more => format!("{named}; and {more} more"),
    }
}
