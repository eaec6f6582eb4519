//! Whether a host can be allocated: the one rule for allocations, the search for a free host, lists and metrics. Pure.

use fleet::HostRecord;
use rules::{Decision, Prevented, RuleSet, Snapshot};
use types::HealthAlert;

/// Why a host that may still have data of its last tenant is refused.
const UNCLEANED: &str = "it has not been cleaned since its last tenant";

/// Whether a tenant can get a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Availability {
    /// Yes.
    Free,
    /// It is free, but kept from tenants.
    Unallocatable(Blocker),
    /// It has an instance, or the rules accept none in its state; with the reason.
    Busy(String),
}

/// What keeps a free host from tenants.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Blocker {
    /// It may still have data of its last tenant. This applies regardless of the rules.
    Uncleaned,
    /// An alert, with the classification by which it prevents allocations.
    Alert(Box<HealthAlert>, String),
    /// The site does not know the DPU that it boots over.
    NoPrimaryDpu,
}

impl Blocker {
    /// In a few words that many hosts can have in common.
    #[must_use]
    pub fn cause(self) -> String {
        match self {
            Self::Uncleaned => "not cleaned".to_owned(),
            Self::Alert(alert, _) => alert.id,
            Self::NoPrimaryDpu => "no primary DPU".to_owned(),
        }
    }

    /// In full, for operators.
    #[must_use]
    pub fn describe(&self, host: &HostRecord) -> String {
        match self {
            Self::Uncleaned => UNCLEANED.to_owned(),
            Self::Alert(alert, classification) => describe_alert(host, alert, classification),
            Self::NoPrimaryDpu => "the site knows no primary DPU of it".to_owned(),
        }
    }
}

/// Whether a tenant can get a host. It is free if the rules leave it in its state, and would change that for an
/// instance. `allow_unhealthy` ignores alerts.
pub(super) fn availability(
    rules: &RuleSet,
    host: &HostRecord,
    snapshot: Snapshot,
    allow_unhealthy: bool,
) -> Availability {
    let blocker = blocker(rules, host, &snapshot, allow_unhealthy);
    match (occupied(rules, snapshot), blocker) {
        (Some(_), Some(Blocker::Uncleaned)) => Availability::Busy(UNCLEANED.to_owned()),
        (Some(reason), _) => Availability::Busy(reason),
        (None, Some(blocker)) => Availability::Unallocatable(blocker),
        (None, None) => Availability::Free,
    }
}

/// Why a host that is free cannot be allocated. This runs with each decision, so it asks the rules for their decisions
/// only if there is a blocker.
#[must_use]
pub fn unallocatable(rules: &RuleSet, host: &HostRecord, snapshot: &Snapshot) -> Option<Blocker> {
    if snapshot.instance.present {
        return None;
    }
    blocker(rules, host, snapshot, false).filter(|_| occupied(rules, snapshot.clone()).is_none())
}

fn blocker(rules: &RuleSet, host: &HostRecord, snapshot: &Snapshot, allow_unhealthy: bool) -> Option<Blocker> {
    if snapshot.host.cleaning_due {
        return Some(Blocker::Uncleaned);
    }
    let alert = if allow_unhealthy { None } else { rules.prevented_by(Prevented::Allocation, snapshot) };
    let alert = alert.map(|(alert, classification)| Blocker::Alert(Box::new(alert), classification.to_owned()));
    alert.or_else(|| host.lacks_primary_dpu().then_some(Blocker::NoPrimaryDpu))
}

/// Why the rules would not accept an instance on the host now, regardless of its health.
fn occupied(rules: &RuleSet, mut snapshot: Snapshot) -> Option<String> {
    if snapshot.instance.present {
        return Some("it has an instance".to_owned());
    }
    let state = snapshot.state.path.clone();
    let idle = match rules.decision(&snapshot) {
        Decision::Wait(wait) => wait.reason,
        Decision::Go(go) => return Some(format!("it is leaving {state} for {}", go.to)),
        Decision::Error(fault) => return Some(format!("it is in state {state}: {}", fault.reason)),
        Decision::Delete(_) => return Some("it is being deleted".to_owned()),
    };
    snapshot.instance.present = true;
    match rules.decision(&snapshot) {
        Decision::Go(_) => None,
        Decision::Wait(wait) if wait.reason != idle => Some(format!("an instance would not start: {}", wait.reason)),
        _ => Some(format!("it is in state {state}, in which the rules take no instance")),
    }
}

/// An alert that prevents something, with the DPUs that report it.
pub(super) fn describe_alert(host: &HostRecord, alert: &HealthAlert, classification: &str) -> String {
    let dpus = host.dpus.iter().filter(|dpu| {
        let mut reports = host.health.get(&dpu.id).into_iter().flatten().flat_map(|entry| &entry.report.alerts);
        reports.any(|seen| seen.id == alert.id && seen.target == alert.target)
    });
    let dpus: Vec<&str> = dpus.map(|dpu| dpu.name.as_str()).collect();
    let target = alert.target.as_deref().map(|target| format!(" ({target})")).unwrap_or_default();
    let of = if dpus.is_empty() { String::new() } else { format!(" of DPU {}", dpus.join(", ")) };
    let colon = if alert.message.is_empty() { "" } else { ": " };
    format!("alert {}{target}{of} has {classification}{colon}{}", alert.id, alert.message)
}
