//! The current step of a host's or DPU's firmware update, as it is stored between evaluations. Pure.

use bmc::Class;
use rules::UpdatePhase;
use serde::{Deserialize, Serialize};

use super::{Catalogue, Component};

/// The component that is being updated, and with which of its files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct UpdateStep {
    pub(crate) vendor: Class,
    pub(crate) model: String,
    pub(crate) component: String,
    /// Index of the current file.
    pub(crate) file: usize,
    /// When its upload started, in microseconds; 0 before.
    pub(crate) began: u64,
}

impl UpdateStep {
    /// The component's entry in the catalogue, if it still exists.
    pub(crate) fn component<'c>(&self, catalogue: &'c Catalogue) -> Option<&'c Component> {
        let entry = catalogue.host(self.vendor, &self.model)?;
        entry.components.iter().find(|component| component.name == self.component)
    }
}

/// The update of one component of a DPU.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DpuUpdate {
    pub(crate) model: String,
    pub(crate) component: String,
    /// The version that it is to have.
    pub(crate) version: String,
    /// Kept here, because a BMC may report the end of a task only once.
    pub(crate) phase: UpdatePhase,
    /// When its upload started, in microseconds; 0 before.
    pub(crate) began: u64,
    /// Path of the BMC's task, once that is known.
    pub(crate) task: Option<String>,
}
