//! The current step of a host's or DPU's firmware update, as it is stored between evaluations. Pure.

use bmc::Class;
use fleet::{FindingId, TypedFinding};
use rules::UpdatePhase;
use serde::{Deserialize, Serialize};

use super::catalogue::{Catalogue, Component};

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
}

impl UpdateStep {
    /// The finding that stores a host's step.
    pub(crate) const FINDING: TypedFinding<Self> = TypedFinding::plain(FindingId::FIRMWARE_STEP);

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
}

impl DpuUpdate {
    /// The finding that stores a DPU's update. Its value is `None` once the update has ended.
    pub(crate) const FINDING: TypedFinding<Option<Self>> = TypedFinding::plain(FindingId::FIRMWARE_STEP);
}
