//! Whether a tenant's host is on, by the last power command and by what its BMC and its DPUs have said since. Pure.

use std::time::Duration;

use fleet::{Finding, HostRecord, RequestKind};
use rules::{PowerRequest, PowerState, Purpose, RuleSet};
use types::Timestamp;

use super::dpu_health::silent_dpus;

/// A host that is not read as off so long after the command has not followed it, or its BMC does not answer.
const STOP_LIMIT: Duration = Duration::from_secs(120);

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
        let asked = record.request(RequestKind::Maintenance).filter(|request| request.is_approved());
        match asked.and_then(|request| request.argument("operation")) {
            Some("power_on") => return Self::Starting,
            Some("power_off") => return Self::Stopping,
            _ => {}
        }
        let Some(stop) = stop_command(record) else {
            let is_silent = !record.dpus.is_empty() && silent_dpus(record, rules, now) == record.dpus.len() as u64;
            return if is_silent { Self::Unknown } else { Self::On };
        };
        let read = record.finding(&record.host.id, rules::Bmc::power).filter(|read| read.at > stop.at);
        match read.and_then(|read| read.value.as_str()) {
            Some(power) if power == PowerState::Off.as_str() => Self::Off,
            _ if now.since(stop.at) < STOP_LIMIT => Self::Stopping,
            Some(power) if power == PowerState::On.as_str() => Self::On,
            _ => Self::Unknown,
        }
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

/// Whether a tenant's host was turned off at somebody's request, which silences its DPUs.
pub(crate) fn is_stopped(record: &HostRecord, rules: &RuleSet) -> bool {
    rules.is_for(Purpose::InUse, &record.life.state) && stop_command(record).is_some()
}

/// The last power command, if that was to turn the host off.
fn stop_command(record: &HostRecord) -> Option<&Finding> {
    record
        .finding(&record.host.id, rules::Bmc::last_power_request)
        .filter(|last| last.value == PowerRequest::Off.as_str())
}
