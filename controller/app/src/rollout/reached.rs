//! How a host records that a rollout has reached it.

use std::collections::BTreeSet;

use fleet::{Finding, FindingId};
use serde::{Deserialize, Serialize};
use types::Timestamp;

/// The mark of a host that a rollout has reached.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Reached {
    pub(super) config: u32,
    /// `None` if the rollout does not wait for it.
    pub(super) stage: Option<u32>,
    /// The number of the network version that it has got.
    pub(super) version: u64,
    /// The alerts that its DPUs had.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) alerts: BTreeSet<String>,
    /// Its DPUs that were silent or in error, so that they show nothing.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) unwatched: BTreeSet<String>,
}

impl Reached {
    pub(super) fn finding(&self, now: Timestamp) -> Finding {
        Finding::new(FindingId::ROLLOUT, serde_json::to_string(self).ok(), now)
    }
}
