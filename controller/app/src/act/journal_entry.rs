//! What the journal stores of an action, beside its name and status.

use std::{collections::BTreeMap, fmt, sync::Arc};

use fleet::HostRecord;
use proto::{ConfigVersion, MachineId};
use rules::{Action, Argument, StatePath};
use serde::{Deserialize, Serialize};
use store::{self, StoreError};

/// What the journal stores about an action besides its name.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct JournalEntry {
    /// The decision that the action belongs to: `go Assigned/Ready`, `wait`, or `dpu ...` of a DPU's own.
    pub step: String,
    /// Machine ids of the DPUs it is for; empty if it is for the host.
    pub dpus: Vec<String>,
    /// What the rule passed, by name.
    pub args: BTreeMap<Arc<str>, Argument>,
    /// Ids of the machines that it is already done for, while others are still open.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub done: Vec<String>,
    /// Number of the state version in which work that it began, and that a BMC continued by itself, was found to have
    /// failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended: Option<u64>,
}

impl JournalEntry {
    /// The entry of a journal line.
    #[must_use]
    pub fn of(line: &fleet::Action) -> Self {
        Self::deserialize(&line.arguments).unwrap_or_default()
    }

    /// Whether an arm of a DPU named it, not one of the host.
    #[must_use]
    pub fn by_dpu(&self) -> bool {
        self.step.starts_with("dpu ")
    }

    pub(super) fn new(action: &Action, step: &Step, done: Vec<String>) -> Self {
        Self { step: step.to_string(), dpus: action.dpus.clone(), args: action.args.clone(), done, ended: None }
    }

    /// True if both are of the same decision and for the same machines, whatever their arguments and progress are.
    pub(super) fn is_of_same_decision(&self, other: &Self) -> bool {
        self.step == other.step && self.dpus == other.dpus
    }

    /// Whether it is for this machine, and still open.
    pub(super) fn awaits(&self, record: &HostRecord, machine: &MachineId) -> bool {
        match self.dpus.as_slice() {
            [] => *machine == record.host.id,
            dpus => dpus.iter().any(|id| id == machine.as_str()) && !self.is_done_for(machine.as_str()),
        }
    }

    /// Whether it is already done for this machine.
    pub fn is_done_for(&self, machine: &str) -> bool {
        self.done.iter().any(|id| id == machine)
    }

    pub(crate) fn stored(&self) -> Result<serde_json::Value, StoreError> {
        serde_json::to_value(self)
            .map_err(|error| StoreError::Unreadable { column: "arguments", fault: error.to_string() })
    }
}

/// Which part of a decision an action belongs to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    pub(super) to: Option<StatePath>,
    pub(super) of_dpu: bool,
}

impl Step {
    /// Of the host, for its move to `to` or, if there is none, while it waits.
    pub fn host(to: Option<&StatePath>) -> Self {
        Self { to: to.cloned(), of_dpu: false }
    }

    /// Of a DPU, for its move to `to` or, if there is none, while it waits.
    pub fn dpu(to: Option<&StatePath>) -> Self {
        Self { to: to.cloned(), of_dpu: true }
    }

    /// Whether the host or DPU moves with it.
    pub(crate) fn is_move(&self) -> bool {
        self.to.is_some()
    }

    /// The last try to restart the host for this step, in the state with that version.
    pub(crate) fn last_restart<'r>(&self, record: &'r HostRecord, stay: ConfigVersion) -> Option<&'r fleet::Action> {
        let mut restarts = record.actions.iter().filter(|line| line.state_version == stay && line.name == RESTART_HOST);
        restarts.find(|line| JournalEntry::of(line).step == self.to_string())
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.of_dpu { "dpu " } else { "" })?;
        match &self.to {
            Some(to) => write!(f, "go {to}"),
            None => f.write_str("wait"),
        }
    }
}

/// Restarts the host.
pub(crate) const RESTART_HOST: &str = "redfish.force_restart";

/// Restarts the DPUs that an arm selects.
pub(crate) const RESTART_DPU: &str = "redfish.restart_dpu";
