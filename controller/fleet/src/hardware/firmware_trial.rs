//! A firmware file on a host, from its installation until the host has proven it, as it is stored.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// For the [key](FirmwareTarget::key) of each stopped update, the names of the hosts on which it has failed.
pub type FirmwareStops = BTreeMap<String, BTreeSet<String>>;

/// What the catalogue wants a component to get.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct FirmwareTarget {
    /// The component is a DPU's.
    pub of_dpu: bool,
    /// The component's name in the catalogue.
    pub component: String,
    /// The wanted version.
    pub version: String,
    /// A digest of the files that install it. It is empty if the controller sends none.
    pub file: String,
}

impl FirmwareTarget {
    /// Returns the name by which operators know this update of a model.
    #[must_use]
    pub fn name(&self, model: &str) -> String {
        format!("{model} {} {}", self.component, self.version)
    }

    /// Returns what proofs and stops belong to: the name and the file. Release 0.4.0 has stored names alone.
    #[must_use]
    pub fn key(&self, model: &str) -> String {
        if self.file.is_empty() { self.name(model) } else { format!("{} #{}", self.name(model), self.file) }
    }

    /// True if both are for the same component.
    #[must_use]
    pub fn is_for_same_component(&self, other: &Self) -> bool {
        self.of_dpu == other.of_dpu && self.component == other.component
    }
}

/// How far an installation has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum TrialStage {
    /// The BMC has not been seen with the new version.
    Installing,
    /// The installation has failed. If the version appears later, it has come from elsewhere.
    Refused,
    /// The BMC has shown the new version.
    Installed,
}

/// An update of one component that a host has begun and not yet proven.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Trial {
    /// The model of the host or DPU.
    pub model: String,
    /// What is installed.
    pub target: FirmwareTarget,
    /// When the file was sent, in microseconds. It tells attempts apart, and is 0 without a file.
    pub sent_at: u64,
    /// How far the installation has come.
    pub stage: TrialStage,
    /// No host has proven the file yet, and automatic updates wait for that.
    pub is_first: bool,
}

impl Trial {
    /// Makes a trial that has just begun.
    #[must_use]
    pub fn new(model: String, target: FirmwareTarget, sent_at: u64) -> Self {
        Self { model, target, sent_at, stage: TrialStage::Installing, is_first: false }
    }

    /// Returns the [key](FirmwareTarget::key) of its update.
    #[must_use]
    pub fn key(&self) -> String {
        self.target.key(&self.model)
    }
}
