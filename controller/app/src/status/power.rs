//! The one word for a host's power that operators and tenants see. Pure.

use fleet::HostRecord;
use rules::{MaintenanceOperation, PowerRequest, PowerState, Purpose, RuleSet};
use types::Timestamp;

use super::dpu_health::silent_dpus;
use crate::power::{self, Order, SWITCH_LIMIT};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Power {
    On,
    Off,
    Starting,
    Stopping,
    Unknown,
}

impl Power {
    pub(crate) fn of(record: &HostRecord, rules: &RuleSet, now: Timestamp) -> Self {
        let order = Order::of(record).filter(|order| record.instance.is_some() || order.is_immediate());
        match order.map(|order| order.operation) {
            Some(MaintenanceOperation::PowerOn) => return Self::Starting,
            Some(MaintenanceOperation::PowerOff) => return Self::Stopping,
            _ => {}
        }
        match (power::current_state(record, now), power::last_command(record)) {
            (Some(PowerState::Off), _) => Self::Off,
            (Some(PowerState::PoweringOff), _) => Self::Stopping,
            (Some(PowerState::On | PowerState::PoweringOn | PowerState::Paused), _) => Self::On,
            (None, Some((PowerRequest::Off, at))) if now.since(at) < SWITCH_LIMIT => Self::Stopping,
            (None, _) if power::is_off(record) || power::old_reading(record).is_some() => Self::Unknown,
            (None, _) => Self::by_dpus(record, rules, now),
        }
    }

    /// Without a reading, a DPU that reports shows that its host has power.
    fn by_dpus(record: &HostRecord, rules: &RuleSet, now: Timestamp) -> Self {
        let is_heard = silent_dpus(record, rules, now) < record.dpus.len() as u64;
        let is_assumed = record.dpus.is_empty() && record.instance.is_some();
        if is_heard || is_assumed { Self::On } else { Self::Unknown }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::On => "on",
            Self::Off => "off",
            Self::Starting => "starting",
            Self::Stopping => "stopping",
            Self::Unknown => "unknown",
        }
    }
}

/// True if a tenant's host is off, which silences its DPUs.
pub(crate) fn is_stopped(record: &HostRecord, rules: &RuleSet) -> bool {
    rules.is_for(Purpose::InUse, &record.life.state) && power::is_off(record)
}

/// True if the host is stopped because somebody has asked the site for that, so nobody has to be paged.
pub(crate) fn is_stopped_on_purpose(record: &HostRecord, rules: &RuleSet) -> bool {
    is_stopped(record, rules) && !power::is_off_unasked(record)
}
