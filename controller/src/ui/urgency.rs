//! Whether a host that needs attention keeps a tenant waiting, or is only out of service as planned. Pure.

use app::{Trouble, trouble::is_in_danger};
use fleet::HostRecord;
use maud::Markup;
use proto::site::HostSummary;
use rules::{Purpose, RuleSet};
use serde::Serialize;
use types::HealthAlert;

use super::parts::badge;

/// The rules raise the alert of this source by themselves, so it announces no work.
const IMAGE_SOURCE: &str = "scout";

/// The most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Urgency {
    TenantWaits,
    Unplanned,
    Planned,
}

impl Urgency {
    pub(super) const ALL: [Self; 3] = [Self::TenantWaits, Self::Unplanned, Self::Planned];

    /// Of a host that needs attention. `tenant_state` is what its tenant sees, if it has one.
    pub(super) fn of(host: &HostSummary, record: &HostRecord, rules: &RuleSet, tenant_state: Option<&str>) -> Self {
        let waits = |state: &str| match state {
            // Nobody waits for an instance that they have released or stopped.
            "terminating" | "terminated" => false,
            "ready" | "stopped" => host.quarantined,
            _ => true,
        };
        match tenant_state {
            Some(state) if waits(state) => Self::TenantWaits,
            _ if is_planned(host, record, rules) => Self::Planned,
            _ => Self::Unplanned,
        }
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::TenantWaits => "tenant_waits",
            Self::Unplanned => "unplanned",
            Self::Planned => "planned",
        }
    }

    pub(super) fn title(self) -> &'static str {
        match self {
            Self::TenantWaits => "Tenants who wait",
            Self::Unplanned => "Failures",
            Self::Planned => "Planned work",
        }
    }

    pub(super) fn tone(self) -> &'static str {
        match self {
            Self::TenantWaits => "bad",
            Self::Unplanned => "late",
            Self::Planned => "used",
        }
    }
}

/// Whether an operator has suppressed a host's alerting, or announced work is all that is wrong with it. A leak is never
/// planned.
pub(super) fn is_planned(host: &HostSummary, record: &HostRecord, rules: &RuleSet) -> bool {
    let reports = record.health.values().flatten().chain(&record.rack_health).map(|applied| &applied.report);
    let mut alerts = reports.filter(|report| report.source != IMAGE_SOURCE).flat_map(|report| &report.alerts);
    let suppresses = |alert: &HealthAlert| {
        alert.classifications.iter().any(|class| rules.purposes().includes(Purpose::NoPaging, class))
    };
    let is_only_work = !host.alerts.is_empty()
        && host.alerts.iter().all(|probe| rules.purposes().includes(Purpose::PlannedWork, probe))
        && Trouble::all_of(host).all(|trouble| matches!(trouble, Trouble::Withheld | Trouble::Alerting));
    !is_in_danger(host) && (is_only_work || alerts.any(suppresses))
}

pub(super) fn planned_badge() -> Markup {
    badge("used", "Planned work")
}
