//! Counts of the hosts that need attention, for metrics. A scrape cannot ask the rules about every host, so each
//! evaluation notes what [`Conditions`] finds. Pure.

use std::collections::BTreeMap;

use fleet::HostRecord;
use rules::{Purpose, RuleSet, Snapshot, StatePath};
use types::Timestamp;

use super::circles;
use crate::{
    rule_packs::{Blocker, unallocatable},
    status::{
        dpu_health::silent_dpus,
        power::is_stopped_on_purpose,
        trouble::{Conditions, Trouble},
    },
};

/// The source of the alert about a discovery image that does not report. The rules raise it without anybody asking,
/// e.g. when a host loses power, so it suppresses only itself.
const IMAGE_SOURCE: &str = "scout";

/// What the last evaluation found of a host that needs attention, or will if its alerts last.
#[derive(Debug)]
pub(super) struct Observed {
    state: StatePath,
    conditions: Conditions,
    /// Nobody is paged about the host.
    is_suppressed: bool,
    /// Nobody is paged about the alert that makes it unallocatable.
    is_blocker_suppressed: bool,
    silent_dpus: u64,
    /// The host has gone off, which explains why its DPUs are silent.
    went_off: bool,
    is_in_circle: bool,
}

impl Observed {
    pub(super) fn of(record: &HostRecord, rules: &RuleSet, snapshot: &Snapshot) -> Option<Self> {
        let blocker = unallocatable(rules, record, snapshot);
        let conditions = Conditions::of(record, rules, snapshot, blocker.is_some());
        if conditions == Conditions::default() && !is_stopped_on_purpose(record, rules) {
            return None;
        }
        let suppresses = |alert: &types::HealthAlert| {
            alert.classifications.iter().any(|class| rules.purposes().includes(Purpose::NoPaging, class))
        };
        let reports = record.health.values().flatten().chain(&record.rack_health).map(|applied| &applied.report);
        Some(Self {
            state: record.life.state.clone(),
            conditions,
            is_suppressed: is_stopped_on_purpose(record, rules)
                || reports
                    .filter(|report| report.source != IMAGE_SOURCE)
                    .flat_map(|report| &report.alerts)
                    .any(suppresses),
            is_blocker_suppressed: matches!(&blocker, Some(Blocker::Alert(alert, _)) if suppresses(alert)),
            went_off: snapshot.host.went_off,
            is_in_circle: circles::report(record).is_some(),
            silent_dpus: silent_dpus(record, rules, Timestamp::from_micros(snapshot.now)),
        })
    }
}

/// Hosts by their conditions. A host counts under each that it has.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct HostGauges {
    /// By trouble, except [`Trouble::Error`], which the site's cache counts.
    pub troubles: BTreeMap<Trouble, u64>,
    /// Those over their time limit, by state.
    pub over_limit: BTreeMap<String, u64>,
    /// Those among them about which nobody is paged.
    pub over_limit_suppressed: BTreeMap<String, u64>,
    /// Unallocatable ones about which nobody is paged.
    pub unallocatable_suppressed: u64,
    /// DPUs that do not report, and about whose hosts nobody is paged.
    pub silent_dpus_suppressed: u64,
    /// These hosts go round in a circle of states.
    pub in_circles: u64,
    /// These rented hosts should be running, and have a critical alert that lasts.
    pub rented_critical: u64,
    /// Nobody is paged about these among them.
    pub rented_critical_suppressed: u64,
}

impl HostGauges {
    pub(super) fn of<'a>(hosts: impl Iterator<Item = &'a Observed>, now: Timestamp) -> Self {
        let mut gauges = Self::default();
        for host in hosts {
            let suppressed = u64::from(host.is_suppressed);
            gauges.in_circles += u64::from(host.is_in_circle);
            // One outage pages once.
            if host.is_suppressed || (host.went_off && host.conditions.has_outage(now)) {
                gauges.silent_dpus_suppressed += host.silent_dpus;
            }
            if host.conditions.has_outage(now) {
                gauges.rented_critical += 1;
                gauges.rented_critical_suppressed += suppressed;
            }
            for trouble in host.conditions.troubles(now).filter(|trouble| *trouble != Trouble::Error) {
                *gauges.troubles.entry(trouble).or_default() += 1;
                if trouble == Trouble::AboveLimit {
                    *gauges.over_limit.entry(host.state.to_string()).or_default() += 1;
                    *gauges.over_limit_suppressed.entry(host.state.to_string()).or_default() += suppressed;
                } else if trouble == Trouble::Withheld {
                    gauges.unallocatable_suppressed += u64::from(host.is_suppressed || host.is_blocker_suppressed);
                }
            }
        }
        gauges
    }
}
