//! Which action a finding or an event is the result of.

use std::{fmt, sync::Arc};

use proto::MachineId;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use types::Timestamp;

use super::{event::Event, lifecycle::LifecycleState, shared::Shared};

/// One run of an action.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// Name of the action.
    pub action: String,
    /// Its line in the host's journal; actions that only change rows have none.
    pub number: Option<u32>,
    state: String,
    /// Number of the host's state version.
    version: u64,
}

impl Origin {
    /// A run in the present stay of a host, or of one of its DPUs.
    pub fn new(action: &str, number: Option<u32>, life: &LifecycleState, machine: &MachineId) -> Self {
        let state = life.dpus.get(machine.as_str()).map_or(&life.state, |own| &own.state);
        Self { action: action.to_owned(), number, state: state.to_string(), version: life.version.number() }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = self.number.map(|number| format!(" #{number}")).unwrap_or_default();
        write!(f, "{}{number} in {} (V{})", self.action, self.state, self.version)
    }
}

/// A fact or an event that belongs to an action.
#[derive(Debug, Clone, PartialEq)]
pub struct ActionResult {
    /// Name of the fact or event.
    pub name: String,
    /// Null while it is unknown.
    pub value: Value,
    /// When it was reported.
    pub at: Timestamp,
    /// The action that it belongs to.
    pub origin: Origin,
    /// When an action last made it stale.
    pub asked_at: Option<Timestamp>,
}

/// The origins of the findings, or the events, of a host and its DPUs, by machine and name.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Origins(Shared<Vec<(MachineId, NamedOrigin)>>);

/// An origin with the name of its fact or event.
pub type NamedOrigin = Arc<(String, Origin)>;

impl Origins {
    /// Adds the origin of a machine's fact or event.
    pub fn insert(&mut self, machine: &MachineId, named: NamedOrigin) {
        let place = self.place(machine, &named.0).unwrap_or_else(|place| place);
        self.0.insert(place, (machine.clone(), named));
    }

    fn place(&self, machine: &MachineId, name: &str) -> std::result::Result<usize, usize> {
        self.0.binary_search_by(|(own, named)| (own, named.0.as_str()).cmp(&(machine, name)))
    }

    pub(super) fn of(&self, machine: &MachineId, name: &str) -> Option<&Origin> {
        Some(&self.0.get(self.place(machine, name).ok()?)?.1.1)
    }
}

impl ActionResult {
    /// The result that an event reports.
    pub fn of_event(event: &Event, origin: Origin) -> Self {
        let value = if event.says_failed() { "failed" } else { "done" }.into();
        Self { name: event.kind.to_string(), value, at: event.at, origin, asked_at: None }
    }
}
