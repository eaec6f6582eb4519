//! A host that a rollout has reached carries a mark, which is stored as a finding.
//!
//! The mark says under which network version the host was given which configuration. It decides what the host is served
//! only while that is the open rollout's target. Afterwards it still tells which configuration a DPU's report shows.

use std::collections::BTreeSet;

use fleet::{
    FindingId, HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use serde::{Deserialize, Serialize};
use types::Timestamp;

/// A mark remembers at most this many earlier configurations.
const MAX_EARLIER: usize = 4;

/// A host was served a configuration from a network version on.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Given {
    pub(crate) config: u32,
    pub(crate) version: u64,
}

/// The mark of a host that a rollout has reached.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Reached {
    /// The host was given the configuration with this number.
    pub(crate) config: u32,
    /// The host was reached in this stage. `None` means that it was in no stage and is not watched.
    pub(crate) stage: Option<u32>,
    /// The host got the target under this network version. Its DPUs must confirm this or a later one.
    pub(crate) version: u64,
    /// The host's DPUs had these blocking alerts and failed builds before they got the target.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) alerts: BTreeSet<String>,
    /// The DPUs with these IDs were not working before they got the target, so their reports are ignored.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) unwatched: BTreeSet<String>,
    /// The host had these configurations before, the newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) earlier: Vec<Given>,
}

/// A host's mark, with the time at which it was set.
pub(crate) struct DatedMark {
    pub(crate) mark: Reached,
    pub(crate) at: Timestamp,
}

impl Reached {
    /// The finding that stores the mark.
    pub(crate) const FINDING: TypedFinding<Self> =
        TypedFinding::declare(Stored::text(FindingId::ROLLOUT), Repair::LeaveRollout, Times::None, End::Machine);

    /// Returns the mark of a host that is in no stage, and was served the configuration `former` until `given`.
    pub(crate) fn new(record: &HostRecord, former: u32, given: Given) -> Self {
        let earlier = match Self::of_config(record, former) {
            Some(dated) => dated.mark.history().take(MAX_EARLIER).collect(),
            None => vec![Given { config: former, version: record.host.desired_network_version.number() }],
        };
        let Given { config, version } = given;
        Self { config, stage: None, version, alerts: BTreeSet::new(), unwatched: BTreeSet::new(), earlier }
    }

    /// Returns the host's mark if it names the configuration with this number.
    pub(crate) fn of_config(record: &HostRecord, config: u32) -> Option<DatedMark> {
        let finding = Self::FINDING.of(record)?;
        if finding.value.config != config {
            return None;
        }
        Some(DatedMark { mark: finding.value, at: finding.at })
    }

    /// Returns the configuration that the host was served under a network version, unless that was too long ago.
    pub(crate) fn config_under(&self, version: u64) -> Option<u32> {
        self.history().find(|given| given.version <= version).map(|given| given.config)
    }

    fn history(&self) -> impl Iterator<Item = Given> {
        let latest = Given { config: self.config, version: self.version };
        std::iter::once(latest).chain(self.earlier.iter().copied())
    }

    /// True if the host's mark cannot be read. Such a host is in no stage and is served the active configuration. When a
    /// rollout ends, the host gets a new version like the others, and keeps its mark until an operator has it repaired.
    pub(crate) fn is_unreadable(record: &HostRecord) -> bool {
        Self::FINDING.read(record).is_err()
    }
}
