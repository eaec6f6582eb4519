//! Questions about a host that its rules answer, apart from its next state. For requests that need an immediate
//! response.

use std::{collections::BTreeSet, sync::Arc};

use proto::site;
use rules::{Decision, Prevented, RuleSet, Snapshot, TenantState};

use crate::{
    ActiveRules, Timestamp, facts,
    store::{HELD_SOURCE, HealthReport, HostRecord, Request},
};

/// Why a host that may still have data of its last tenant is refused.
const UNCLEANED: &str = "it has not been cleaned since its last tenant";

/// Whether a tenant can get a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Availability {
    /// Yes.
    Free,
    /// It is free but kept from tenants, by an alert of this probe, or for a reason in a few words.
    Withheld(String),
    /// It has an instance, or the rules take none in its state.
    Busy,
}

/// Answers questions about a host by the rules that decide it, for requests that need an immediate response.
#[derive(Debug, Clone)]
pub struct Judge {
    rules: Arc<ActiveRules>,
    switches: rules::Site,
}

impl Judge {
    /// `switches` are the same as the reconciler's.
    #[must_use]
    pub fn new(rules: Arc<ActiveRules>, switches: rules::Site) -> Self {
        Self { rules, switches }
    }

    /// Identifies the rules that answer now.
    pub fn rules_hash(&self) -> String {
        let choice = self.rules.choice();
        match &choice.canary {
            Some(canary) => format!("{} {} {}", choice.active.hash(), canary.stored.number, canary.is_running()),
            None => choice.active.hash().to_owned(),
        }
    }

    /// Why the host cannot be allocated now. It is free if the rules leave it in its state, and would change that for
    /// an instance. `allow_unhealthy` ignores health.
    pub fn allocation_refusal(&self, host: &HostRecord, allow_unhealthy: bool) -> Option<String> {
        let rules = self.rules.of(host);
        let snapshot = self.snapshot(host);
        // This applies regardless of the rules.
        if snapshot.host.cleaning_due {
            return Some(UNCLEANED.to_owned());
        }
        let is_healthy = allow_unhealthy || rules.prevented_by(Prevented::Allocation, &snapshot).is_none();
        if let Some(refusal) = occupied(&rules, snapshot) {
            return Some(refusal);
        }
        if is_healthy { None } else { self.prevented(Prevented::Allocation, host) }
    }

    /// As [`Self::allocation_refusal`], with a cause that many hosts can have in common.
    pub fn availability(&self, host: &HostRecord, allow_unhealthy: bool) -> Availability {
        let (rules, snapshot) = (self.rules.of(host), self.snapshot(host));
        let cause = if snapshot.host.cleaning_due {
            Some("not cleaned".to_owned())
        } else {
            let alert = rules.prevented_by(Prevented::Allocation, &snapshot).filter(|_| !allow_unhealthy);
            alert.map(|(alert, _)| alert.id).or_else(|| host.lacks_primary_dpu().then(|| "no primary DPU".to_owned()))
        };
        if snapshot.instance.present || occupied(&rules, snapshot).is_some() {
            return Availability::Busy;
        }
        cause.map_or(Availability::Free, Availability::Withheld)
    }

    /// The states that hosts can be in: those of the active rules and of a canary's.
    pub fn states(&self) -> BTreeSet<String> {
        let choice = self.rules.choice();
        let of_canary = choice.canary.iter().flat_map(|canary| canary.rules.states());
        choice.active.states().chain(of_canary).map(ToString::to_string).collect()
    }

    /// Why a request to the host has no effect now; `ask` sets or withdraws it.
    pub fn ignores(&self, host: &HostRecord, ask: fn(&mut rules::Requests, bool)) -> Option<String> {
        let rules = self.rules.of(host);
        let mut snapshot = self.snapshot(host);
        ask(&mut snapshot.requests, false);
        let before = rules.decision(&snapshot);
        ask(&mut snapshot.requests, true);
        if rules.decision(&snapshot) != before {
            return None;
        }
        let instance = if host.instance.is_some() { " with an instance" } else { "" };
        Some(format!("the rules do not do that in state {}{instance}", snapshot.state.path))
    }

    /// Whether the host's lifecycle is ending, and neither its state nor a later one serves this request.
    pub fn never_serves(&self, host: &HostRecord, request: &Request) -> bool {
        let rules = self.rules.of(host);
        let with = |requests| without_timer(rules.decision(&self.snapshot(&HostRecord { requests, ..host.clone() }))).0;
        rules.is_ending(&host.life.state) && with(Vec::new()) == with(vec![request.clone()])
    }

    /// What the rules want of the host's discovery image now.
    pub fn image_task(&self, host: &HostRecord) -> Option<rules::ScoutTask> {
        self.rules.of(host).scout_task(&self.snapshot(host), None)
    }

    /// Why a host that looks free cannot be allocated.
    pub fn withheld(&self, host: &HostRecord, snapshot: &Snapshot) -> Option<String> {
        if !is_withheld(&self.rules.of(host), host, snapshot) {
            return None;
        }
        if snapshot.host.cleaning_due {
            return Some(UNCLEANED.to_owned());
        }
        self.prevented(Prevented::Allocation, host).or_else(|| Some("the site knows no primary DPU of it".to_owned()))
    }

    /// Probes and classifications in the host's reports that the rules do not declare, with their places.
    pub fn undeclared(&self, host: &HostRecord) -> Vec<String> {
        undeclared(&self.rules.of(host), host)
    }

    /// Marks names in alerts that the rules do not declare.
    pub fn mark_undeclared(&self, host: &HostRecord, alerts: &mut [site::Alert]) {
        let rules = self.rules.of(host);
        for alert in alerts.iter_mut().filter(|alert| alert.source != HELD_SOURCE) {
            let probe = Some(&alert.probe).filter(|probe| !declares_probe(&rules, probe));
            let classes = alert.classifications.iter().filter(|class| !declares_classification(&rules, class));
            alert.undeclared = probe.into_iter().chain(classes).cloned().collect();
        }
    }

    /// Refuses a report that names a probe or classification which the host's rules do not declare. A report without a
    /// host, that of a rack, can be meant for the hosts of a canary or for the others.
    pub fn check_names(&self, host: Option<&HostRecord>, report: &HealthReport) -> Result<(), String> {
        let choice = self.rules.choice();
        match (host, &choice.canary) {
            (Some(host), _) => check_names(choice.of(host), report),
            (None, Some(canary)) if check_names(&canary.rules, report).is_ok() => Ok(()),
            (None, _) => check_names(&choice.active, report),
        }
    }

    /// Why a tenant cannot release the host now.
    pub fn release_refusal(&self, host: &HostRecord) -> Option<String> {
        self.prevented(Prevented::Release, host)
    }

    /// What the host's tenant may know of the first alert that prevents something; empty if the alert says nothing to
    /// tenants.
    pub fn tenant_message(&self, what: Prevented, host: &HostRecord) -> Option<String> {
        let rules = self.rules.of(host);
        let (alert, _) = rules.prevented_by(what, &self.snapshot(host))?;
        Some(alert.tenant_message.unwrap_or_default())
    }

    /// Whether a sign of life of the host's discovery image changes what the rules decide. The first one does: from then
    /// on, it can fall silent.
    pub fn misses_image(&self, host: &HostRecord) -> bool {
        let (rules, mut snapshot) = (self.rules.of(host), self.snapshot(host));
        let (before, _) = without_timer(rules.decision(&snapshot));
        let is_first = snapshot.host.scout_seen_at.replace(snapshot.now).is_none();
        is_first || without_timer(rules.decision(&snapshot)).0 != before
    }

    /// The state that the tenant of the host's instance sees, with a reason if the state is not enough.
    pub fn tenant_sees(&self, host: &HostRecord) -> (TenantState, String) {
        let rules = self.rules.of(host);
        let (state, detail) = rules.tenant_sees(&self.snapshot(host));
        (state, detail.to_owned())
    }

    fn snapshot(&self, host: &HostRecord) -> Snapshot {
        facts::snapshot(host, &self.switches, Timestamp::now())
    }

    /// Describes the first alert that prevents something, after the rules have merged all reports.
    fn prevented(&self, what: Prevented, host: &HostRecord) -> Option<String> {
        let rules = self.rules.of(host);
        let snapshot = self.snapshot(host);
        let (alert, classification) = rules.prevented_by(what, &snapshot)?;
        let dpus = host.dpus.iter().filter(|dpu| {
            let mut reports = host.health.get(&dpu.id).into_iter().flatten().flat_map(|entry| &entry.report.alerts);
            reports.any(|seen| seen.id == alert.id && seen.target == alert.target)
        });
        let dpus: Vec<&str> = dpus.map(|dpu| dpu.name.as_str()).collect();
        let target = alert.target.as_deref().map(|target| format!(" ({target})")).unwrap_or_default();
        let of = if dpus.is_empty() { String::new() } else { format!(" of DPU {}", dpus.join(", ")) };
        let colon = if alert.message.is_empty() { "" } else { ": " };
        Some(format!("alert {}{target}{of} has {classification}{colon}{}", alert.id, alert.message))
    }
}

/// Why the rules would not accept an instance on the host now, regardless of its health.
fn occupied(rules: &RuleSet, mut snapshot: Snapshot) -> Option<String> {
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

/// Whether the host is free, but cannot be allocated: because of an alert, a due cleaning or a missing primary DPU.
pub fn is_withheld(rules: &RuleSet, host: &HostRecord, snapshot: &Snapshot) -> bool {
    !snapshot.instance.present
        && (host.lacks_primary_dpu()
            || snapshot.host.cleaning_due
            || rules.prevented_by(Prevented::Allocation, snapshot).is_some())
        && occupied(rules, snapshot.clone()).is_none()
}

fn check_names(rules: &RuleSet, report: &HealthReport) -> Result<(), String> {
    let unknown = |what: &str, name: &str, known: Vec<&str>| {
        let name: String = name.chars().take(80).collect();
        Err(format!("the rules declare no {what} `{}`{}", name.escape_default(), types::did_you_mean(&name, &known)))
    };
    for alert in &report.alerts {
        if !declares_probe(rules, &alert.id) {
            return unknown("probe", &alert.id, rules.probes().collect());
        }
        for class in &alert.classifications {
            if !declares_classification(rules, class) {
                return unknown("classification", class, rules.classifications().collect());
            }
        }
    }
    Ok(())
}

fn declares_probe(rules: &RuleSet, name: &str) -> bool {
    rules.probes().any(|known| known == name)
}

fn declares_classification(rules: &RuleSet, name: &str) -> bool {
    rules.classifications().any(|known| known == name)
}

/// Names in stored reports that the rules do not declare. DPUs may be of another release than the rules.
pub fn undeclared(rules: &RuleSet, host: &HostRecord) -> Vec<String> {
    let mut found = Vec::new();
    for (machine, reports) in &host.health {
        let name = host.dpus.iter().find(|dpu| dpu.id == *machine).map_or(&host.host.name, |dpu| &dpu.name);
        // The controller's own reports do not need declared names.
        let of_others = reports.iter().filter(|applied| applied.report.source != HELD_SOURCE);
        for alert in of_others.flat_map(|applied| &applied.report.alerts) {
            if !declares_probe(rules, &alert.id) {
                found.push(format!("probe {} of {name}", alert.id));
            }
            for class in &alert.classifications {
                if !declares_classification(rules, class) {
                    found.push(format!("classification {class} of {} of {name}", alert.id));
                }
            }
        }
    }
    found
}

/// A decision, and apart from it the seconds after which it can change.
pub fn without_timer(mut decision: Decision) -> (Decision, Option<i64>) {
    let timer = match &mut decision {
        Decision::Wait(wait) => wait.recheck_after.take(),
        Decision::Error(fault) => fault.recheck_after.take(),
        Decision::Go(_) | Decision::Delete(_) => None,
    };
    (decision, timer)
}
