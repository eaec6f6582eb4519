//! How a host's firmware compares with the site's catalogue, as it is stored.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::records::{FindingId, HostRecord, RequestKind, TypedFinding};

/// One component of a host or of its DPUs.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Installed {
    /// It is a DPU's.
    pub of_dpu: bool,
    /// The vendor and model of the host, or `dpu` and that of the DPU.
    pub model: String,
    /// Its name in the catalogue.
    pub component: String,
    /// The version that its BMC reports.
    pub version: String,
    /// The catalogue's.
    pub wanted: String,
    /// It has to be updated.
    pub is_outdated: bool,
    /// The catalogue has no way to do that without a person.
    pub by_hand: bool,
}

impl Installed {
    /// Its update, which all machines of a model have in common.
    #[must_use]
    pub fn update(&self) -> String {
        format!("{} {} {}", self.model, self.component, self.wanted)
    }

    /// The request that updates it.
    #[must_use]
    pub fn request(&self) -> RequestKind {
        if self.of_dpu { RequestKind::DpuReprovision } else { RequestKind::HostReprovision }
    }
}

/// What is known of a host's firmware. Updates are named as by [`Installed::update`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Standing {
    /// When the host had entered the state in which its BMCs were read, in microseconds.
    pub read_in: u64,
    /// When that was.
    pub read_at: u64,
    /// A digest of the catalogue then.
    pub catalogue: String,
    /// The components that the catalogue names.
    pub installed: Vec<Installed>,
    /// Why some cannot be compared; empty if all can.
    pub fault: String,
    /// Updates that the host has begun.
    pub tried: BTreeSet<String>,
    /// Those that have failed.
    pub failed: BTreeSet<String>,
    /// Those that it has got.
    pub reached: BTreeSet<String>,
    /// The request that the rules may make now, or to which its tenant may consent.
    pub offered: Vec<RequestKind>,
}

impl Standing {
    /// The finding that stores what is known of a host's firmware.
    pub const FINDING: TypedFinding<Self> = TypedFinding::text(FindingId::FIRMWARE_STANDING);

    /// The finding that stores the failed updates which an operator has resumed after.
    pub const EXCUSED: TypedFinding<BTreeSet<String>> = TypedFinding::plain(FindingId::FIRMWARE_EXCUSED);

    /// That of a host; `None` if its BMCs have never been read.
    #[must_use]
    pub fn of(record: &HostRecord) -> Option<Self> {
        Self::FINDING.of(record).map(|found| found.value)
    }

    /// The failed updates of a host that no longer stop others.
    #[must_use]
    pub fn excused(record: &HostRecord) -> BTreeSet<String> {
        Self::EXCUSED.read_or_default(record).unwrap_or_default()
    }

    /// Whether it was read in the host's present state.
    #[must_use]
    pub fn is_fresh(&self, record: &HostRecord) -> bool {
        self.read_in == record.life.version.micros()
    }

    /// Whether a request may be made now.
    #[must_use]
    pub fn offers(&self, record: &HostRecord, kind: RequestKind) -> bool {
        self.is_fresh(record) && self.offered.contains(&kind)
    }

    /// The outdated components.
    pub fn outdated(&self) -> impl Iterator<Item = &Installed> {
        self.installed.iter().filter(|one| one.is_outdated)
    }
}
