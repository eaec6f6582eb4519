//! The faults that the site's image meets on a host, and of which no BMC knows.

use std::collections::{BTreeMap, BTreeSet};

use host_agent::simulated::Fault;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum DiskFault {
    /// The first drive fails every command.
    Broken,
    /// It does not show itself during a wipe.
    Hidden,
    /// It only claims to erase.
    Lying,
    /// It has turned read-only, so each method of erasing it begins and fails.
    Worn,
    /// It has lost three quarters of its capacity, which its inventories show too.
    Small,
    /// Each download of an image is corrupt.
    CorruptDownload,
}

#[derive(Debug, Default)]
pub(crate) struct Disks {
    /// The faults by the index of their host.
    pub(crate) faults: BTreeMap<usize, DiskFault>,
    /// The ids of the instances whose installation has met a fault.
    pub(crate) spoiled: BTreeSet<String>,
}

impl Disks {
    pub(crate) fn is_small(&self, at: usize) -> bool {
        self.faults.get(&at) == Some(&DiskFault::Small)
    }

    pub(crate) fn fault_of(&self, at: usize) -> Option<Fault> {
        self.faults.get(&at).map(|fault| match fault {
            DiskFault::Broken => Fault::BrokenDrive,
            DiskFault::Hidden => Fault::HiddenDrive,
            DiskFault::Lying => Fault::LyingDrive,
            DiskFault::Worn => Fault::WornDrive,
            DiskFault::Small => Fault::SmallDrive,
            DiskFault::CorruptDownload => Fault::CorruptDownload,
        })
    }
}
