//! Which hosts need a person, and the gist of why. Lists, `sitectl top`, the page and the metrics all count
//! by these. Pure.

use std::{cmp::Reverse, collections::BTreeSet, time::Duration};

use fleet::{HostRecord, OutcomeKind};
use proto::site::{Alert, HostSummary};
use rules::{Purpose, RuleSet, Snapshot, StateKind};
use serde::Serialize;
use types::Timestamp;

use super::{
    dpu_health::silence_limit,
    gravity::{Gravity, RankedAlerts, began_at},
    headline::{headline, quarantine_remark},
    power::Power,
};
use crate::{facts, power};

/// Age from which an alert counts. Each change of a DPU's configuration brings one for half a minute.
const LASTING: Duration = Duration::from_secs(60);

/// Limit for a gist, in words.
const MAX_WORDS: usize = 24;

/// Why a host needs attention, the worst first. A host counts under each that applies, and is listed under the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Trouble {
    /// It leaves its state only when an operator acts.
    NeedsOperator,
    /// Its last decision or action failed.
    Error,
    /// It has exceeded its state's time limit.
    AboveLimit,
    /// It is free, but no tenant can get it.
    Withheld,
    /// Its traffic is blocked.
    Quarantined,
    /// It has an alert that lasts.
    Alerting,
}

impl Trouble {
    /// The worst first.
    pub const ALL: [Self; 6] =
        [Self::NeedsOperator, Self::Error, Self::AboveLimit, Self::Withheld, Self::Quarantined, Self::Alerting];

    /// As in a host's summary, and in addresses of the page.
    pub fn name(self) -> &'static str {
        match self {
            Self::NeedsOperator => "needs_operator",
            Self::Error => "error",
            Self::AboveLimit => "above_limit",
            Self::Withheld => "withheld",
            Self::Quarantined => "quarantined",
            Self::Alerting => "alerting",
        }
    }

    /// The one with this name.
    ///
    /// # Errors
    /// A message with the nearest or all names.
    pub fn named(name: &str) -> Result<Self, String> {
        Self::ALL.into_iter().find(|trouble| trouble.name() == name).ok_or_else(|| {
            let name = types::excerpt(name);
            format!("no trouble `{}`{}", name.escape_default(), types::did_you_mean(&name, &Self::ALL.map(Self::name)))
        })
    }

    /// Whether a host has it. Summaries of an older controller name only the worst.
    #[must_use]
    pub fn applies_to(self, host: &HostSummary) -> bool {
        host.trouble == self.name() || host.troubles.iter().any(|name| name == self.name())
    }

    /// All that a host has, the worst first.
    pub fn all_of(host: &HostSummary) -> impl Iterator<Item = Self> {
        Self::ALL.into_iter().filter(move |trouble| trouble.applies_to(host))
    }

    /// The worst that a host has.
    #[must_use]
    pub fn of(host: &HostSummary) -> Option<Self> {
        Self::ALL.into_iter().find(|trouble| trouble.name() == host.trouble)
    }
}

/// True if a host is in danger, or if its tenant is cut off by an alert that lasts. It is then shown like a failed one.
#[must_use]
pub fn is_in_emergency(host: &HostSummary) -> bool {
    let is_in_use = host.purposes.iter().any(|purpose| purpose == Purpose::InUse.name());
    let has_outage = is_in_use && host.gravity == Gravity::Critical.name() && Trouble::Alerting.applies_to(host);
    has_outage || is_in_danger(host)
}

/// True if an alert of the host, such as a leak, endangers machines or people.
#[must_use]
pub fn is_in_danger(host: &HostSummary) -> bool {
    host.gravity == Gravity::Danger.name()
}

/// Sorts the alerts of a host, the gravest first.
pub fn sort_by_gravity(alerts: &mut [Alert], rules: &RuleSet) {
    alerts.sort_by_key(|alert| Reverse(Gravity::of(&alert.probe, &alert.classifications, rules)));
}

/// What is known of a host that can make it need attention: the one definition of each [`Trouble`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Conditions {
    needs_operator: bool,
    has_error: bool,
    is_over_limit: bool,
    is_unallocatable: bool,
    is_quarantined: bool,
    /// When its oldest alert began.
    alerting_since: Option<Timestamp>,
    /// From this time on, a critical alert counts as an outage of its tenant.
    outage_from: Option<Timestamp>,
}

impl Conditions {
    pub(crate) fn of(record: &HostRecord, rules: &RuleSet, snapshot: &Snapshot, is_unallocatable: bool) -> Self {
        let alerts = RankedAlerts::of(record, rules, snapshot);
        Self::with(record, rules, &alerts, facts::is_overdue(snapshot, rules), is_unallocatable)
    }

    fn with(
        record: &HostRecord,
        rules: &RuleSet,
        alerts: &RankedAlerts,
        is_over_limit: bool,
        is_unallocatable: bool,
    ) -> Self {
        Self {
            needs_operator: rules.state_kind(&record.life.state) == Some(StateKind::WaitsForOperator),
            has_error: record.life.outcome.kind == OutcomeKind::Error,
            is_over_limit,
            is_unallocatable,
            is_quarantined: record.shows_quarantine(),
            alerting_since: notable_alerts(record, alerts).map(|(_, since)| since).min(),
            outage_from: outage_from(record, rules, alerts),
        }
    }

    /// True if a tenant's host should be running, and has a critical alert that lasts.
    pub(crate) fn has_outage(self, now: Timestamp) -> bool {
        self.outage_from.is_some_and(|from| from <= now)
    }

    /// The worst first.
    pub(crate) fn troubles(self, now: Timestamp) -> impl Iterator<Item = Trouble> {
        Trouble::ALL.into_iter().filter(move |trouble| match trouble {
            Trouble::NeedsOperator => self.needs_operator,
            Trouble::Error => self.has_error,
            Trouble::AboveLimit => self.is_over_limit,
            Trouble::Withheld => self.is_unallocatable,
            Trouble::Quarantined => self.is_quarantined,
            Trouble::Alerting => self.alerting_since.is_some_and(|since| now.since(since) >= LASTING),
        })
    }
}

/// What the hosts that are listed together as needing attention have in common.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct AttentionGroup {
    /// Why they need it.
    pub trouble: Trouble,
    /// The gist of their reason, or their state if they have none.
    pub reason: String,
}

impl AttentionGroup {
    /// The group of a host that needs attention.
    #[must_use]
    pub fn of(host: &HostSummary) -> Option<Self> {
        let reason = if host.gist.is_empty() { &host.state } else { &host.gist };
        Trouble::of(host).map(|trouble| Self { trouble, reason: reason.clone() })
    }

    /// Sorts a group of so many hosts: the worst trouble first, and within it the largest group.
    #[must_use]
    pub fn rank(&self, hosts: usize) -> (Trouble, Reverse<usize>) {
        (self.trouble, Reverse(hosts))
    }
}

/// Adds `trouble`, `troubles`, `gist`, `gravity`, `headline` and the power to a summary. `withheld_by` is the cause of
/// `withheld` that hosts can have in common.
#[must_use]
pub fn assessed(
    host: HostSummary,
    record: &HostRecord,
    withheld_by: &str,
    rules: &RuleSet,
    snapshot: &Snapshot,
) -> HostSummary {
    let alerts = RankedAlerts::of(record, rules, snapshot);
    assessed_by(host, record, withheld_by, rules, &alerts, Timestamp::from_micros(snapshot.now))
}

/// Is like [`assessed`], but knows only the alerts of stored reports.
#[deprecated(note = "use `assessed`, which also knows the alerts that the rules raise")]
pub fn with_trouble(
    host: HostSummary,
    record: &HostRecord,
    withheld_by: &str,
    rules: &RuleSet,
    now: Timestamp,
) -> HostSummary {
    assessed_by(host, record, withheld_by, rules, &RankedAlerts::default(), now)
}

fn assessed_by(
    host: HostSummary,
    record: &HostRecord,
    withheld_by: &str,
    rules: &RuleSet,
    alerts: &RankedAlerts,
    now: Timestamp,
) -> HostSummary {
    let lasting = notable_alerts(record, alerts).filter(|(_, since)| now.since(*since) >= LASTING);
    let mut probes = Vec::from_iter(BTreeSet::from_iter(lasting.map(|(probe, _)| probe)));
    let conditions = Conditions::with(record, rules, alerts, host.above_sla, !host.withheld.is_empty());
    let trouble = conditions.troubles(now).next();
    let gist_of = |reason: &str| gist(reason, |word| record.names().any(|name| name == word));
    // What tells groups apart comes first, as narrow tables cut the rest.
    let gravest = alerts.gravest().map(|(gravity, seen)| (gravity, seen.alert.id.as_str()));
    probes.sort_by_key(|probe| gravest.is_none_or(|(_, gravest)| gravest != *probe));
    let gist = match (trouble, &record.life.failure) {
        _ if let Some((Gravity::Danger, probe)) = gravest => format!("alert {probe}"),
        (Some(Trouble::NeedsOperator), Some(failure)) => gist_of(&failure.cause),
        (Some(Trouble::Withheld), _) => format!("{withheld_by}: cannot be allocated"),
        (Some(Trouble::Quarantined), _) => quarantine_remark(&host, record).to_owned(),
        (Some(Trouble::Alerting), _) => format!("alert {}", probes.join(", ")),
        _ => gist_of(&host.reason),
    };
    let old_reading = power::old_reading(record);
    HostSummary {
        trouble: trouble.map(Trouble::name).unwrap_or_default().to_owned(),
        troubles: conditions.troubles(now).map(|trouble| trouble.name().to_owned()).collect(),
        gist,
        gravity: alerts.gravest().map(|(gravity, _)| gravity.name()).unwrap_or_default().to_owned(),
        headline: headline(&host, record, rules, alerts),
        power: Power::of(record, rules, now).name().to_owned(),
        wanted_off_by: power::wanted_off_by(record).to_owned(),
        last_power: old_reading.map(|(state, _)| state.as_str().to_owned()).unwrap_or_default(),
        last_power_at: old_reading.map(|(_, at)| at.to_string()).unwrap_or_default(),
        ..host
    }
}

/// Returns the probes for which a host needs attention once they last, each with its beginning. A danger counts at once.
fn notable_alerts<'a>(record: &'a HostRecord, judged: &'a RankedAlerts) -> impl Iterator<Item = (&'a str, Timestamp)> {
    let stored = record.health.values().flatten().chain(&record.rack_health).flat_map(|applied| &applied.report.alerts);
    // A fault that the rules raise withholds a free host, but nothing else would show it on a rented one.
    let faults = judged.at_least(Gravity::Fault).filter(|_| is_rented(record)).map(|seen| &seen.alert);
    let dangers = judged.at_least(Gravity::Danger).map(|seen| (seen.alert.id.as_str(), Timestamp::default()));
    stored.chain(faults).map(|alert| (alert.id.as_str(), began_at(alert))).chain(dangers)
}

fn is_rented(record: &HostRecord) -> bool {
    record.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_none())
}

/// Returns from when a critical alert counts as an outage. In other states, the time limits watch over a tenant's host.
fn outage_from(record: &HostRecord, rules: &RuleSet, alerts: &RankedAlerts) -> Option<Timestamp> {
    let state = &record.life.state;
    let should_run = rules.is_for(Purpose::InUse, state) || rules.is_for(Purpose::NetworkUpdate, state);
    if !is_rented(record) || !should_run {
        return None;
    }
    let switched_at = power::last_command(record).map(|(_, at)| at).max(power::powered_on_at(record));
    let counts_from = |began: Timestamp| match switched_at {
        // The DPUs of a host that was off count as silent until they have started.
        Some(switched_at) if began < switched_at.after(LASTING) && !power::is_off_unasked(record) => {
            switched_at.after(silence_limit(rules))
        }
        _ => began.after(LASTING),
    };
    alerts.critical_since().map(counts_from).min()
}

/// A reason without its details, and without what is only true of one host: its names, and the addresses of its BMCs.
fn gist(reason: &str, is_name: impl Fn(&str) -> bool) -> String {
    let (mut gist, mut last) = (String::with_capacity(reason.len()), "");
    for word in reason.split_ascii_whitespace().take(MAX_WORDS) {
        let bare = word.trim_end_matches([';', ':']);
        let is_own = is_name(bare.trim_matches(|letter: char| !letter.is_alphanumeric())) || bare.starts_with("http");
        let kept = if is_own { "…" } else { bare };
        if kept != last {
            gist.extend([if gist.is_empty() { "" } else { " " }, kept]);
        }
        if bare.len() < word.len() {
            break;
        }
        last = kept;
    }
    gist
}

#[cfg(test)]
mod tests {
    use super::gist;

    #[test]
    fn a_gist_has_no_names_and_no_details() {
        for (reason, expected) in [
            ("Waiting for `bmc.power` from the BMC; last try: h1: 503", "Waiting for `bmc.power` from the BMC"),
            ("alert Bgp (p0) of DPU h1-a, h1-b has Stop: is Idle", "alert Bgp (p0) of DPU … has Stop"),
            ("redfish.power_on on h1: BMC https://10.0.0.7 answered 500", "redfish.power_on on …"),
            ("BMC https://10.0.0.7:9 answered 503; next try at 12:00", "BMC … answered 503"),
            ("h10 is not h1", "h10 is not …"),
        ] {
            assert_eq!(gist(reason, |word| ["h1", "h1-a", "h1-b"].contains(&word)), expected);
        }
    }
}
