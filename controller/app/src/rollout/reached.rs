//! A host that a rollout has reached carries a mark, which is stored as a finding.
//!
//! The mark names its configuration and counts only while that is the open rollout's target. The marks that a finished
//! rollout leaves behind therefore mean nothing to the next one.

use std::collections::BTreeSet;

use fleet::{Finding, FindingId};
use serde::{Deserialize, Serialize};
use types::Timestamp;

/// The mark of a host that a rollout has reached.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Reached {
    /// The host was given the configuration with this number.
    pub(super) config: u32,
    /// The host was reached in this stage. `None` means that it came after the last stage and is not watched.
    pub(super) stage: Option<u32>,
    /// The host got the target under this network version. Its DPUs must confirm this or a later one.
    pub(super) version: u64,
    /// The host's DPUs had these blocking alerts before they got the target.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) alerts: BTreeSet<String>,
    /// The DPUs with these IDs were not working before they got the target, so their reports are ignored.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) unwatched: BTreeSet<String>,
}

/// A host's mark, with the time at which it was set.
pub(super) struct DatedMark {
    pub(super) mark: Reached,
    pub(super) at: Timestamp,
}

impl Reached {
    /// Returns the mark of a host that is in no stage.
    pub(super) fn new(config: u32, version: u64) -> Self {
        Self { config, stage: None, version, alerts: BTreeSet::new(), unwatched: BTreeSet::new() }
    }

    /// Returns the finding that stores this mark.
    pub(super) fn finding(&self, now: Timestamp) -> Finding {
        Finding::new(FindingId::ROLLOUT, serde_json::to_string(self).ok(), now)
    }
}
