//! How a host's firmware compares with the site's catalogue, as it is stored.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::firmware_trial::{FirmwareTarget, Trial};
use crate::records::{End, FindingId, HostRecord, Repair, Request, RequestKind, Stored, Times, TypedFinding};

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
    /// A digest of the files that install the wanted version. It is empty if the controller sends none.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub file: String,
}

impl Installed {
    /// Its update, which all machines of a model have in common.
    #[must_use]
    pub fn update(&self) -> String {
        format!("{} {} {}", self.model, self.component, self.wanted)
    }

    /// Returns what the catalogue wants it to get.
    #[must_use]
    pub fn target(&self) -> FirmwareTarget {
        FirmwareTarget {
            of_dpu: self.of_dpu,
            component: self.component.clone(),
            version: self.wanted.clone(),
            file: self.file.clone(),
        }
    }

    /// Returns the [key](FirmwareTarget::key) of its update.
    #[must_use]
    pub fn key(&self) -> String {
        self.target().key(&self.model)
    }

    /// The request that updates it.
    #[must_use]
    pub fn request(&self) -> RequestKind {
        if self.of_dpu { RequestKind::DpuReprovision } else { RequestKind::HostReprovision }
    }
}

/// What is known of a host's firmware. Updates are named as by [`Installed::key`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Standing {
    /// When the host had entered the state in which its BMCs were read, in microseconds.
    pub read_in: u64,
    /// When that reading began.
    pub read_at: u64,
    /// A digest of the catalogue then.
    pub catalogue: String,
    /// The components that the catalogue names.
    pub installed: Vec<Installed>,
    /// Why some cannot be compared; empty if all can.
    pub fault: String,
    /// The catalogue names these, but the BMCs have shown no version of them that can be compared.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unknown: Vec<FirmwareTarget>,
    /// Updates that the host has begun.
    pub tried: BTreeSet<String>,
    /// Those that have failed.
    pub failed: BTreeSet<String>,
    /// Those that it has proven.
    pub reached: BTreeSet<String>,
    /// The request that the rules may make now, or to which its tenant may consent.
    pub offered: Vec<RequestKind>,
    /// What that offer covers. It lasts through the update, and is `None` in what release 0.4.0 has stored.
    pub permitted: Option<Vec<FirmwareTarget>>,
    /// The updates that the host has yet to prove, at most one for each component.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub trials: Vec<Trial>,
    /// What their proof waits for, for operators.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub waits_for: String,
    /// Their proof needs a restart of the host.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_restart_due: bool,
    /// Their proof needs a boot, but the host was turned off or is in danger.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_boot_obstructed: bool,
    /// When that last ended, in microseconds. The time for their proof begins again then.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unobstructed_at: Option<u64>,
    /// It is no longer stored, and always 0.
    #[deprecated(note = "compare `read_at` with the time of the host's last boot")]
    #[serde(skip)]
    pub read_after_boot: u64,
}

impl Standing {
    /// The finding that stores what is known of a host's firmware.
    pub const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::text(FindingId::FIRMWARE_STANDING),
        Repair::READ_AGAIN,
        Times::Past(Self::times),
        End::Machine,
    );

    /// The finding that stores the failed updates which an operator has resumed after.
    pub const EXCUSED: TypedFinding<BTreeSet<String>> = TypedFinding::declare(
        Stored::plain(FindingId::FIRMWARE_EXCUSED),
        Repair::Discard("the host's failed updates stop other updates again"),
        Times::None,
        End::Machine,
    );

    fn times(&mut self) -> Vec<&mut u64> {
        let mut times = vec![&mut self.read_in, &mut self.read_at];
        times.extend(&mut self.unobstructed_at);
        times.extend(self.trials.iter_mut().map(|trial| &mut trial.sent_at));
        times
    }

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

    /// True if the host's update may install this. Only an operator's request covers whatever the catalogue names.
    #[must_use]
    pub fn permits(&self, record: &HostRecord, target: &FirmwareTarget) -> bool {
        let kind = if target.of_dpu { RequestKind::DpuReprovision } else { RequestKind::HostReprovision };
        let Some(request) = record.request(kind) else { return true };
        let follows_offer =
            request.argument(Request::AUTOMATIC).is_some() || request.argument(Request::OFFERED).is_some();
        !follows_offer || self.permitted.as_ref().is_none_or(|permitted| permitted.contains(target))
    }

    /// Returns the keys of the updates that wait for this host's proof.
    pub fn first_trials(&self) -> impl Iterator<Item = String> {
        self.trials.iter().filter(|trial| trial.is_first).map(Trial::key)
    }

    /// The outdated components.
    pub fn outdated(&self) -> impl Iterator<Item = &Installed> {
        self.installed.iter().filter(|one| one.is_outdated)
    }
}
