//! A host that a rollout has reached carries a mark, which is stored as a finding.
//!
//! The mark names its configuration and counts only while that is the open rollout's target. The marks that a finished
//! rollout leaves behind therefore mean nothing to the next one.

use std::collections::BTreeSet;

use fleet::{FindingId, HostRecord, TypedFinding};
use serde::{Deserialize, Serialize};
use types::Timestamp;

/// The mark of a host that a rollout has reached.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Reached {
    /// The host was given the configuration with this number.
    pub(crate) config: u32,
    /// The host was reached in this stage. `None` means that it came after the last stage and is not watched.
    pub(crate) stage: Option<u32>,
    /// The host got the target under this network version. Its DPUs must confirm this or a later one.
    pub(crate) version: u64,
    /// The host's DPUs had these blocking alerts and failed builds before they got the target.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) alerts: BTreeSet<String>,
    /// The DPUs with these IDs were not working before they got the target, so their reports are ignored.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) unwatched: BTreeSet<String>,
}

/// A host's mark, with the time at which it was set.
pub(crate) struct DatedMark {
    pub(crate) mark: Reached,
    pub(crate) at: Timestamp,
}

impl Reached {
    /// The finding that stores the mark.
    pub(crate) const FINDING: TypedFinding<Self> = TypedFinding::text(FindingId::ROLLOUT);

    /// Returns the mark of a host that is in no stage.
    pub(crate) fn new(config: u32, version: u64) -> Self {
        Self { config, stage: None, version, alerts: BTreeSet::new(), unwatched: BTreeSet::new() }
    }

    /// True if the host's mark cannot be read. Such a host is in no stage and is served the active configuration. When a
    /// rollout ends, the host gets a new version like the others, and keeps its mark until an operator has it repaired.
    pub(crate) fn is_unreadable(record: &HostRecord) -> bool {
        Self::FINDING.read(record).is_err()
    }
}
