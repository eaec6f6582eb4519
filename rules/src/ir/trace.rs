//! How a decision was reached: the short trace of every decision, and the explanation for operators.

use serde::{Deserialize, Serialize};
use types::HealthAlert;

use crate::ir::{decision::Decision, state_path::StatePath};

/// A decision and the arms that led to it.
#[derive(Debug, Clone, PartialEq)]
pub struct Decided {
    /// What the rules have decided on the snapshot.
    pub decision: Decision,
    /// The arms that were tried, in order. [`crate::RuleSet::explain`] adds texts and facts.
    pub trace: Trace,
}

/// The arms that were tried, in order. Small, so that every decision can keep it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Trace {
    /// One step for each arm, and in DPU states for each arm and DPU.
    pub steps: Vec<TraceStep>,
}

/// One arm that was tried.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TraceStep {
    /// Number of the arm in the rule set.
    pub arm: u32,
    /// Position of the DPU it was tried for, if it was tried for one.
    pub dpu: Option<u16>,
    /// Whether the arm applied.
    pub result: ArmResult,
}

/// The result of an arm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ArmResult {
    /// It decided.
    Taken,
    /// Its gate is open.
    Passed,
    /// Its gate is closed, or it is a `wait`.
    Blocked,
    /// Its guard does not hold.
    Skipped,
    /// Its guard has no value: it needs an unknown fact.
    Unknown,
    /// Its guard failed.
    Failed,
}

/// A decision with everything that was read for it, and the values found.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Explanation {
    /// State of the host.
    pub state: StatePath,
    /// What the rules have decided on the snapshot.
    pub decision: Decision,
    /// Time limit of the state in seconds, none if it has none.
    pub sla_seconds: Option<i64>,
    /// Whether the host has exceeded that limit.
    pub above_sla: bool,
    /// Arms tried, in order.
    pub arms: Vec<ArmTrace>,
    /// The facts behind a wait or an error: what the deciding arm read, for the DPUs that block it.
    pub facts: Vec<FactSeen>,
    /// The alerts behind a wait or an error.
    pub alerts: Vec<AlertSeen>,
}

/// One arm that was tried.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ArmTrace {
    /// Where it is declared, `file:line`.
    pub at: String,
    /// What it does: `go Assigned/Ready`, `pass primary_p0_ready`, `wait`.
    pub arm: String,
    /// Whether the arm applied.
    pub result: ArmResult,
    /// Name of the DPU it was tried for, if it was tried for one.
    pub dpu: Option<String>,
    /// Text of the error, if its guard failed.
    pub error: Option<String>,
    /// Facts read.
    pub facts: Vec<FactSeen>,
}

/// One fact that was read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FactSeen {
    /// Path of the fact: `instance.deletion_requested`, `dpu.observed_network_version`.
    pub name: String,
    /// Its value as text.
    pub value: String,
    /// Name of the DPU, if it is a fact of a DPU.
    pub dpu: Option<String>,
}

impl FactSeen {
    /// This is the value of a question for alerts that has found none.
    pub(crate) const NO_ALERT: &str = "no such alert";

    /// True if a guard has asked a health report for alerts, and has found none.
    #[must_use]
    pub fn has_found_no_alert(&self) -> bool {
        self.value == Self::NO_ALERT
    }
}

/// One alert that blocks a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertSeen {
    /// Without its classifications if the rules ignore those of its report.
    pub alert: HealthAlert,
    /// The report that contains it.
    pub source: String,
    /// Name of the DPU it is about, if it is about one.
    pub dpu: Option<String>,
}
