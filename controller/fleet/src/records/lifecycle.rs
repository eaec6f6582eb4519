//! A host's state in its lifecycle, its last decision, and its transitions.

use std::collections::BTreeMap;

use proto::{ConfigVersion, MachineId};
use rules::StatePath;
use serde::{Deserialize, Serialize};
use types::Timestamp;

/// The controller reports under this source that a host goes round in a circle of states.
pub const CIRCLE_SOURCE: &str = "site-state-circles";

/// A host's place in its lifecycle.
#[derive(Debug, Clone, PartialEq)]
pub struct LifecycleState {
    /// State path, e.g. `Assigned/WaitingForNetworkConfig`; empty before the first decision.
    pub state: StatePath,
    /// Version of the state; its time is when the host entered it.
    pub version: ConfigVersion,
    /// State of each DPU by machine id, in states that each DPU passes separately.
    pub dpus: BTreeMap<String, DpuLifecycleState>,
    /// Values of the rules' counters.
    pub counters: BTreeMap<String, i64>,
    /// Notes of earlier rules for later ones.
    pub notes: BTreeMap<String, String>,
    /// The recorded failure.
    pub failure: Option<FailureRecord>,
    /// The last decision.
    pub outcome: Outcome,
}

impl LifecycleState {
    /// When a machine entered its state: a DPU its own, if it has one, and otherwise its host's.
    pub fn entered_by(&self, machine: &MachineId) -> Timestamp {
        self.dpus.get(machine.as_str()).map_or_else(|| Timestamp::from_micros(self.version.micros()), |own| own.since)
    }
}

/// A DPU's place in the lifecycle, in states that each DPU passes separately.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DpuLifecycleState {
    /// State path.
    pub state: StatePath,
    /// When the DPU entered it.
    pub since: Timestamp,
    /// Values of the rules' counters for this DPU.
    #[serde(default)]
    pub counters: BTreeMap<String, i64>,
    /// Notes of rules about this DPU.
    #[serde(default)]
    pub notes: BTreeMap<String, String>,
}

/// A recorded failure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureRecord {
    /// Cause as the rules name it.
    pub cause: String,
    /// Machine id of the DPU that failed; `None` for the host.
    pub dpu: Option<String>,
    /// When.
    pub at: Timestamp,
}

/// Result of the last decision.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Outcome {
    /// Kind of decision.
    pub kind: OutcomeKind,
    /// Why, for people.
    pub reason: String,
    /// Gate that the host waits for, if any.
    pub gate: String,
    /// When this was first decided.
    pub at: Timestamp,
}

/// In the `gate` of a hold, the subject follows this.
const SUBJECT_MARK: &str = " about ";

impl Outcome {
    /// The `gate` of a free host whose periodic work waits for its turn.
    pub const PERIODIC_WORK_GATE: &'static str = "turn:periodic_work";

    /// The `gate` of a host whose rules do not run, because its power is being switched or it has to stay off.
    pub const POWER_GATE: &'static str = "site:power";

    /// The `gate` of a host of which an interlock holds an action back.
    #[must_use]
    pub fn interlock_gate(interlock: &str, action: &str) -> String {
        format!("interlock:{interlock}:{action}")
    }

    /// Adds to an interlock's `gate` what the hold is about, where a host can be held for several things of one kind.
    #[must_use]
    pub fn gate_with_subject(gate: &str, subject: &str) -> String {
        format!("{gate}{SUBJECT_MARK}{subject}")
    }

    /// The interlock that holds the host, and the action that it holds back.
    #[must_use]
    pub fn interlock(&self) -> Option<(&str, &str)> {
        if self.kind != OutcomeKind::Error {
            return None;
        }
        self.gate.split(SUBJECT_MARK).next()?.strip_prefix("interlock:")?.split_once(':')
    }

    /// Returns what the interlock's hold is about, if its gate says so.
    #[must_use]
    pub fn subject(&self) -> Option<&str> {
        self.gate.split_once(SUBJECT_MARK).map(|(_, subject)| subject)
    }
}

/// Kind of decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OutcomeKind {
    /// No decision yet.
    #[default]
    None,
    /// The host changed its state.
    Go,
    /// The host waits.
    Wait,
    /// A rule or an action failed.
    Error,
}

/// A transition to another state, or to the same one again.
#[derive(Debug, Clone, Default)]
pub struct Transition {
    /// State path.
    pub to: StatePath,
    /// State of each DPU by machine id.
    pub dpus: BTreeMap<String, DpuLifecycleState>,
    /// Counters after the transition.
    pub counters: BTreeMap<String, i64>,
    /// Notes after the transition.
    pub notes: BTreeMap<String, String>,
    /// Recorded failure after the transition.
    pub failure: Option<FailureRecord>,
    /// Decision that caused the transition.
    pub outcome: Outcome,
    /// Content hash of the rule pack that decided.
    pub pack_hash: String,
    /// What the rules saw, as JSON, for replay.
    pub snapshot: Option<String>,
}

/// One entry of a host's history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransitionRecord {
    /// State left.
    pub from: StatePath,
    /// State entered.
    pub to: StatePath,
    /// Version of the entered state.
    pub version: ConfigVersion,
    /// When.
    pub at: Timestamp,
    /// Rule pack that decided.
    pub pack_hash: String,
    /// Why.
    pub reason: String,
    /// What the rules saw, as JSON.
    pub snapshot: Option<String>,
}
