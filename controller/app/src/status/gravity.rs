//! Says how grave a host's alerts are. Lists, colours, metrics and tenants' views all judge by this. Pure.

use fleet::HostRecord;
use rules::{AlertSeen, Prevented, Purpose, RuleSet, Snapshot};
use types::{HealthAlert, Timestamp};

use super::power::is_stopped_on_purpose;

/// The variants are ordered from the least grave to the gravest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Gravity {
    /// Nothing is wrong: a DPU settles, an update is due, or an operator has announced work.
    Routine,
    /// Something is wrong, but it prevents nothing.
    Warning,
    /// No new tenant gets the host.
    Fault,
    /// The host's network does not count as applied, so its instance is not ready.
    Critical,
    /// Machines or people are in danger.
    Danger,
}

impl Gravity {
    pub(crate) fn of(probe: &str, classifications: &[String], rules: &RuleSet) -> Self {
        let purposes = rules.purposes();
        let is_for = |purpose| purposes.includes(purpose, probe);
        let prevents =
            |what| rules.classifications_preventing(what).any(|class| classifications.iter().any(|has| has == class));
        if is_for(Purpose::Danger) {
            Self::Danger
        } else if purposes.is_settling(probe) || is_for(Purpose::Routine) || is_for(Purpose::PlannedWork) {
            Self::Routine
        } else if prevents(Prevented::Readiness) {
            Self::Critical
        } else if prevents(Prevented::Allocation) {
            Self::Fault
        } else {
            Self::Warning
        }
    }

    /// Returns the word that the API uses.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Routine => "routine",
            Self::Warning => "warning",
            Self::Fault => "fault",
            Self::Critical => "critical",
            Self::Danger => "danger",
        }
    }
}

/// The alerts by which the rules judge a host, the gravest first.
#[derive(Debug, Default)]
pub(crate) struct RankedAlerts(Vec<(Gravity, AlertSeen)>);

impl RankedAlerts {
    pub(crate) fn of(record: &HostRecord, rules: &RuleSet, snapshot: &Snapshot) -> Self {
        let gravity = |alert: &HealthAlert| {
            // The DPUs of a stopped host have no power.
            let is_expected =
                rules.purposes().includes(Purpose::Silence, &alert.id) && is_stopped_on_purpose(record, rules);
            if is_expected { Gravity::Routine } else { Gravity::of(&alert.id, &alert.classifications, rules) }
        };
        let judged = rules.judged_alerts(snapshot).into_iter();
        let mut ranked = Vec::from_iter(judged.map(|seen| (gravity(&seen.alert), seen)));
        ranked.sort_by_key(|(gravity, _)| std::cmp::Reverse(*gravity));
        Self(ranked)
    }

    /// Returns the gravest alert, unless all are routine.
    pub(crate) fn gravest(&self) -> Option<(Gravity, &AlertSeen)> {
        self.0.first().filter(|(gravity, _)| *gravity > Gravity::Routine).map(|(gravity, seen)| (*gravity, seen))
    }

    pub(crate) fn at_least(&self, least: Gravity) -> impl Iterator<Item = &AlertSeen> {
        self.0.iter().take_while(move |(gravity, _)| *gravity >= least).map(|(_, seen)| seen)
    }

    /// Returns when each critical alert began.
    pub(crate) fn critical_since(&self) -> impl Iterator<Item = Timestamp> {
        self.0.iter().filter(|(gravity, _)| *gravity == Gravity::Critical).map(|(_, seen)| began_at(&seen.alert))
    }
}

/// Returns since when an alert has held. Some that the rules raise have no time, and count as old.
pub(crate) fn began_at(alert: &HealthAlert) -> Timestamp {
    alert.in_alert_since.unwrap_or_default()
}
