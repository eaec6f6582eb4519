//! Which hosts need a person, and the gist of why. Lists, `sitectl top`, the page and the metrics all count
//! by these. Pure.

use std::{cmp::Reverse, collections::BTreeSet, time::Duration};

use fleet::{HostRecord, OutcomeKind};
use proto::site::HostSummary;
use rules::{RuleSet, Snapshot, StateKind};
use serde::Serialize;
use types::{HealthAlert, Timestamp};

use crate::facts;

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
}

impl Conditions {
    pub(crate) fn of(record: &HostRecord, rules: &RuleSet, snapshot: &Snapshot, is_unallocatable: bool) -> Self {
        Self::with(record, rules, facts::is_overdue(snapshot, rules), is_unallocatable)
    }

    fn with(record: &HostRecord, rules: &RuleSet, is_over_limit: bool, is_unallocatable: bool) -> Self {
        Self {
            needs_operator: rules.state_kind(&record.life.state) == Some(StateKind::WaitsForOperator),
            has_error: record.life.outcome.kind == OutcomeKind::Error,
            is_over_limit,
            is_unallocatable,
            is_quarantined: record.is_quarantined(),
            alerting_since: stored_alerts(record).map(|alert| alert.in_alert_since.unwrap_or_default()).min(),
        }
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

/// Adds `trouble`, `troubles` and `gist` to a summary. `withheld_by` is the cause of `withheld` that hosts can have in common.
pub fn with_trouble(
    host: HostSummary,
    record: &HostRecord,
    withheld_by: &str,
    rules: &RuleSet,
    now: Timestamp,
) -> HostSummary {
    let probes = lasting_alerts(record, now);
    let conditions = Conditions::with(record, rules, host.above_sla, !host.withheld.is_empty());
    let trouble = conditions.troubles(now).next();
    let gist_of = |reason: &str| gist(reason, |word| record.names().any(|name| name == word));
    // What tells groups apart comes first, as narrow tables cut the rest.
    let gist = match (trouble, &record.life.failure) {
        (Some(Trouble::NeedsOperator), Some(failure)) => gist_of(&failure.cause),
        (Some(Trouble::Withheld), _) => format!("{withheld_by}: cannot be allocated"),
        (Some(Trouble::Quarantined), _) => "in quarantine".to_owned(),
        (Some(Trouble::Alerting), _) => format!("alert {}", Vec::from_iter(probes).join(", ")),
        _ => gist_of(&host.reason),
    };
    let troubles = conditions.troubles(now).map(|trouble| trouble.name().to_owned()).collect();
    HostSummary { trouble: trouble.map(Trouble::name).unwrap_or_default().to_owned(), troubles, gist, ..host }
}

/// The alerts on a host, its DPUs and its rack.
fn stored_alerts(record: &HostRecord) -> impl Iterator<Item = &HealthAlert> {
    record.health.values().flatten().chain(&record.rack_health).flat_map(|applied| &applied.report.alerts)
}

/// The probes of the alerts on a host, its DPUs and its rack that have lasted.
fn lasting_alerts(record: &HostRecord, now: Timestamp) -> BTreeSet<&str> {
    let lasting =
        stored_alerts(record).filter(|alert| alert.in_alert_since.is_none_or(|since| now.since(since) >= LASTING));
    lasting.map(|alert| alert.id.as_str()).collect()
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
