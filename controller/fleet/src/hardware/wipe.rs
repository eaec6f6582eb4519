//! What became of a disk in a cleaning, and the record of it.

use std::{fmt, str::FromStr};

use proto::{
    MachineId,
    hardware::{Disk, DiskWipe},
};
use serde::{Deserialize, Serialize, de::IntoDeserializer};
use types::Timestamp;

/// What became of a disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WipeResult {
    /// It was erased, and samples were read back.
    Wiped,
    /// It was found, but not wiped.
    Failed,
    /// It is known, but the report lacked it.
    Missing,
    /// An operator has declared that it has left the host.
    Removed,
    /// An operator has let its host go on without a wipe.
    Waived,
}

/// As it is sent and stored.
impl fmt::Display for WipeResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl FromStr for WipeResult {
    type Err = serde::de::value::Error;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::deserialize(text.into_deserializer())
    }
}

/// The controller's verdict on one disk.
#[derive(Debug, Clone, PartialEq)]
pub struct WipeOutcome {
    /// The disk.
    pub disk: Disk,
    /// What became of it.
    pub result: WipeResult,
    /// How it was erased.
    pub method: String,
    /// Samples that were read back.
    pub verified_samples: u32,
    /// Why it has failed, or who has removed or waived it and why.
    pub detail: String,
}

impl WipeOutcome {
    /// Judges what the image reports of a disk.
    #[must_use]
    pub fn of(report: &DiskWipe) -> Self {
        let detail = match report.error.as_str() {
            "" if report.method.is_empty() => "the report names no method",
            "" if report.verified_samples == 0 => "no sample was read back",
            error => error,
        };
        Self {
            disk: report.disk.clone().unwrap_or_default(),
            result: if detail.is_empty() { WipeResult::Wiped } else { WipeResult::Failed },
            method: report.method.clone(),
            verified_samples: report.verified_samples,
            detail: detail.to_owned(),
        }
    }

    /// For a disk that no report has.
    #[must_use]
    pub fn unwiped(disk: &Disk, result: WipeResult) -> Self {
        Self { disk: disk.clone(), result, method: String::new(), verified_samples: 0, detail: String::new() }
    }
}

/// A stored outcome. It outlives the instance and the host.
#[derive(Debug, Clone, PartialEq)]
pub struct WipeRecord {
    /// Rises with each record of the site.
    pub number: u64,
    /// When it was reported.
    pub at: Timestamp,
    /// The host that had the disk.
    pub host: MachineId,
    /// Its name at that time.
    pub host_name: String,
    /// Id of the last instance that the host had before; empty for none.
    pub instance: String,
    /// That instance's tenant.
    pub tenant: String,
    /// What became of the disk.
    pub outcome: WipeOutcome,
}
