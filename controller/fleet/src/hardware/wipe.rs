//! What became of a disk in a cleaning, and the record of it.

use std::{collections::BTreeSet, fmt, str::FromStr};

use proto::{
    MachineId,
    hardware::{Disk, DiskWipe, RefusedMethod},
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
    /// Why it has failed and what is not known of it, or who has removed or waived it and why.
    pub detail: String,
    /// The methods that it offers and did not carry out.
    pub refused: Vec<RefusedMethod>,
}

/// The methods of one cleaning, over all disks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct WipeMethods {
    /// Those that wiped a disk.
    pub used: BTreeSet<String>,
    /// Those that a disk refused.
    pub refused: BTreeSet<String>,
}

impl WipeMethods {
    /// More are no real image's, and would only fill the cache.
    const MAX: usize = 16;

    /// Those of a cleaning's outcomes.
    #[must_use]
    pub fn of(outcomes: &[WipeOutcome]) -> Self {
        let first = |all: BTreeSet<&String>| all.into_iter().take(Self::MAX).cloned().collect();
        let wiped = outcomes.iter().filter(|outcome| outcome.result == WipeResult::Wiped);
        Self {
            used: first(wiped.map(|outcome| &outcome.method).collect()),
            refused: first(outcomes.iter().flat_map(|outcome| &outcome.refused).map(|one| &one.method).collect()),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.used.is_empty() && self.refused.is_empty()
    }
}

/// A record's detail for people, followed by the methods that were refused.
#[must_use]
pub fn wipe_detail(detail: &str, refused: &[RefusedMethod]) -> String {
    let refusals = refused.iter().map(|one| format!("{}: {}", one.method, one.reason));
    // The error of a failed wipe has named most of them already.
    let refused = refusals.filter(|refusal| !detail.contains(refusal)).map(|refusal| format!("refused {refusal}"));
    let detail = Some(detail.to_owned()).filter(|detail| !detail.is_empty());
    detail.into_iter().chain(refused).collect::<Vec<_>>().join("; ")
}

/// All that a record says beside its result and method, for people.
#[must_use]
pub fn wipe_remarks(wipe: &proto::site::Wipe) -> String {
    let boot = (!wipe.boot.is_empty()).then(|| format!("boot {}", wipe.boot));
    let tpm = (!wipe.tpm.is_empty()).then(|| format!("TPM {}", wipe.tpm));
    let detail = Some(wipe_detail(&wipe.detail, &wipe.refused)).filter(|detail| !detail.is_empty());
    detail.into_iter().chain(boot).chain(tpm).collect::<Vec<_>>().join("; ")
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
        let result = if detail.is_empty() { WipeResult::Wiped } else { WipeResult::Failed };
        let unknown = report.unknown.iter().map(|what| format!("not known: {what}"));
        let remarks = Vec::from_iter([detail.to_owned()].into_iter().chain(unknown).filter(|text| !text.is_empty()));
        Self {
            disk: report.disk.clone().unwrap_or_default(),
            result,
            method: report.method.clone(),
            verified_samples: report.verified_samples,
            detail: remarks.join("; "),
            refused: report.refused.clone(),
        }
    }

    /// For a disk that no report has.
    #[must_use]
    pub fn unwiped(disk: &Disk, result: WipeResult) -> Self {
        let (method, detail, refused) = Default::default();
        Self { disk: disk.clone(), result, method, verified_samples: 0, detail, refused }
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
    /// What else is known of its cleaning.
    pub cleaning: Cleaning,
}

/// What all records of a cleaning have in common. An empty text says that the site did not ask.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Cleaning {
    /// `measured` if the boot that wiped was trusted, else `untrusted`.
    pub boot: String,
    /// `cleared`, `absent` or `locked`.
    pub tpm: String,
}
