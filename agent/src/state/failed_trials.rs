//! The change that has cut this DPU off from the site, so that not even a restarted agent repeats it.

use serde::{Deserialize, Serialize};

use super::{AppliedDir, Digest, remove, write_private};

const FILE: &str = "failed-trials.json";

/// The last change whose trial has failed.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct FailedTrials {
    /// Digest of its text and versions.
    pub(crate) change: Digest,
    pub(crate) count: u32,
    pub(crate) reason: String,
}

impl FailedTrials {
    pub(crate) fn of(change: &Digest, applied: &AppliedDir) -> Option<Self> {
        let stored: Self = serde_json::from_slice(&types::read_file(&applied.file(FILE), 1 << 20).ok()?).ok()?;
        (stored.change == *change).then_some(stored)
    }

    /// Counts one more.
    pub(crate) fn note(change: Digest, reason: String, applied: &AppliedDir) {
        let count = Self::of(&change, applied).map_or(1, |before| before.count.saturating_add(1));
        let json = serde_json::to_vec(&Self { change, count, reason }).unwrap_or_default();
        if let Err(error) = write_private(&applied.file(FILE), &json) {
            tracing::error!("the failed trial cannot be recorded in the state directory: {error}");
        }
    }

    pub(crate) fn forget(applied: &AppliedDir) {
        if let Err(error) = remove(&applied.file(FILE)) {
            tracing::error!("the failed trial cannot be removed from the state directory: {error}");
        }
    }
}
