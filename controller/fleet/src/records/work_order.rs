//! Work that a service of the site has to do for a host.

use std::{collections::BTreeMap, fmt, str::FromStr, time::Duration};

use proto::{ConfigVersion, MachineId};
use serde::{Deserialize, Serialize, de::IntoDeserializer};
use types::Timestamp;

use super::{action::Action, lifecycle::DpuLifecycleState};
use crate::ids::WorkOrderId;

/// An action that a service of the site has to do.
#[derive(Debug, Clone, PartialEq)]
pub struct WorkOrder {
    /// What services name in their reports.
    pub id: WorkOrderId,
    /// The host that waits for it, also if the work is for a DPU.
    pub host: MachineId,
    /// The action in the host's journal: when it was offered, its arguments, why it failed.
    pub line: Action,
    /// The visit of a state that it belongs to: it is withdrawn when that ends.
    pub stay: StateVisit,
    /// Time limit, from when it was offered.
    pub limit: Duration,
    /// The last service that took it.
    pub lease: Option<WorkLease>,
    /// The last reported progress.
    pub progress: String,
    /// How it ended.
    pub end: Option<WorkEnd>,
}

/// The time that a host, or one of its DPUs, spends in a state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StateVisit {
    /// The DPU, in states that each DPU passes separately; `None` for the host.
    pub dpu: Option<MachineId>,
    /// When it entered the state.
    pub since: Timestamp,
}

/// A service has taken an order for a limited time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WorkLease {
    /// Counts from 1 how often the order was taken.
    pub number: u32,
    /// The service that took it.
    pub holder: String,
    /// When other services can take it again.
    pub until: Timestamp,
}

/// The end of an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WorkEnd {
    /// How the order has ended.
    pub result: WorkResult,
    /// When.
    pub at: Timestamp,
}

/// Result of an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WorkResult {
    /// It was reported done.
    Done,
    /// It was reported failed.
    Failed,
    /// It was not reported in time.
    Expired,
    /// It is no longer needed.
    Withdrawn,
    /// It was answered with a final no.
    Refused,
}

/// As it is sent and stored.
impl fmt::Display for WorkResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl FromStr for WorkResult {
    type Err = serde::de::value::Error;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        Self::deserialize(text.into_deserializer())
    }
}

impl WorkOrder {
    /// When it expires, unless it is reported before.
    #[must_use]
    pub fn deadline(&self) -> Timestamp {
        self.line.intended_at.after(self.limit)
    }

    /// The host or DPU whose visit it belongs to.
    pub fn machine(&self) -> &MachineId {
        self.stay.dpu.as_ref().unwrap_or(&self.host)
    }

    /// The lease, if it is valid at `now`.
    #[must_use]
    pub fn holder(&self, now: Timestamp) -> Option<&WorkLease> {
        self.lease.as_ref().filter(|lease| self.end.is_none() && lease.until > now)
    }
}

impl StateVisit {
    /// Whether it continues after a transition of the host to a state with this version and these DPU states.
    pub fn continues(&self, version: ConfigVersion, dpus: &BTreeMap<String, DpuLifecycleState>) -> bool {
        let own = self.dpu.as_ref().and_then(|dpu| dpus.get(dpu.as_str()));
        self.since == own.map_or_else(|| Timestamp::from_micros(version.micros()), |own| own.since)
    }
}
