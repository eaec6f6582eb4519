//! The current step of a host's or DPU's firmware update, as it is stored between evaluations. Pure.

use bmc::Class;
use fleet::{
    FindingId, HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
    hardware::{FirmwareTarget, Standing},
};
use proto::MachineId;
use rules::UpdatePhase;
use serde::{Deserialize, Serialize};

use super::{
    catalogue::{Catalogue, Component},
    target,
};

/// The component that is being updated, and with which of its files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpdateStep {
    pub vendor: Class,
    pub model: String,
    pub component: String,
    /// Index of the current file.
    pub file: usize,
    /// When its upload started, in microseconds; 0 before.
    pub began: u64,
    /// What the catalogue wanted when the step was chosen. Release 0.4.0 has not stored it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<FirmwareTarget>,
}

impl UpdateStep {
    /// The finding that stores a host's step.
    pub(crate) const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::plain(FindingId::FIRMWARE_STEP),
        Repair::READ_AGAIN,
        Times::Past(|step: &mut Self| vec![&mut step.began]),
        End::Machine,
    )
    .only_of_hosts();

    /// True if the catalogue no longer has the version and the files for which this step was chosen.
    pub(crate) fn is_superseded(&self, catalogue: &Catalogue) -> bool {
        self.target.is_some() && self.target != self.component(catalogue).map(target::of_host)
    }

    /// The component's entry in the catalogue, if it still exists.
    pub fn component<'c>(&self, catalogue: &'c Catalogue) -> Option<&'c Component> {
        let entry = catalogue.host(self.vendor, &self.model)?;
        entry.components.iter().find(|component| component.name == self.component)
    }
}

/// The update of one component of a DPU.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DpuUpdate {
    pub model: String,
    pub component: String,
    /// The version that it is to have.
    pub version: String,
    /// Kept here, because a BMC may report the end of a task only once.
    pub phase: UpdatePhase,
    /// When its upload started, in microseconds; 0 before.
    pub began: u64,
    /// Path of the BMC's task, once that is known.
    pub task: Option<String>,
    /// What the catalogue wanted when the update was chosen. Release 0.4.0 has not stored it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<FirmwareTarget>,
}

impl DpuUpdate {
    /// The finding that stores a DPU's update. Its value is `None` once the update has ended.
    pub(crate) const FINDING: TypedFinding<Option<Self>> = TypedFinding::declare(
        Stored::plain(FindingId::FIRMWARE_STEP),
        Repair::READ_AGAIN,
        Times::Past(|update: &mut Option<Self>| update.iter_mut().map(|update| &mut update.began).collect()),
        End::Machine,
    )
    .only_of_dpus();
}

/// The files that a machine's BMC was sent in its last update.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SentFiles {
    /// They were sent after the reading with this [`Standing::read_at`], and before the next.
    pub reading: u64,
    /// The last file of each component, the newest at the end.
    pub files: Vec<SentFile>,
}

/// One of [`SentFiles`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SentFile {
    pub target: FirmwareTarget,
    /// When it was sent, in microseconds.
    pub at: u64,
}

impl SentFiles {
    pub(crate) const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::plain(FindingId::FIRMWARE_SENT),
        Repair::Discard("the last update of its firmware may prove nothing"),
        Times::Past(Self::times),
        End::Machine,
    );

    fn times(&mut self) -> Vec<&mut u64> {
        let mut times = vec![&mut self.reading];
        times.extend(self.files.iter_mut().map(|file| &mut file.at));
        times
    }

    /// Returns the files that a machine was sent since this reading of its host's BMCs.
    pub(crate) fn since(reading: u64, record: &HostRecord, machine: &MachineId) -> Self {
        match Self::FINDING.read_for(record, machine) {
            Ok(Some(sent)) if sent.value.reading == reading => sent.value,
            _ => Self { reading, files: Vec::new() },
        }
    }

    /// Returns the files that a machine was sent since the last reading.
    pub(crate) fn of(record: &HostRecord, machine: &MachineId) -> Self {
        Self::since(Standing::of(record).unwrap_or_default().read_at, record, machine)
    }

    pub(crate) fn add(&mut self, target: FirmwareTarget, at: u64) {
        self.files.retain(|sent| !sent.target.is_for_same_component(&target));
        self.files.push(SentFile { target, at });
    }
}
