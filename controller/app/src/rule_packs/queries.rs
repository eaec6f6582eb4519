//! Questions about a host that its rules answer, apart from its next state. For requests that need an immediate
//! response.

use std::{collections::BTreeSet, sync::Arc};

use fleet::{CIRCLE_SOURCE, HELD_SOURCE, HostRecord, Request, RequestKind, TenantName};
use proto::site;
use rules::{BootChoice, Decision, Prevented, Purpose, RuleSet, Snapshot, TenantState};
use types::{HealthAlert, HealthReport, Timestamp};

use super::{
    active_rules::ActiveRules,
    availability::{Availability, availability, describe_alert},
};
use crate::facts;

/// Answers questions about a host by the rules that decide it, for requests that need an immediate response.
#[derive(Debug, Clone)]
pub struct RuleQueries {
    rules: Arc<ActiveRules>,
    switches: rules::Site,
}

/// Another name of [`RuleQueries`].
pub type Judge = RuleQueries;

impl RuleQueries {
    /// `switches` are the same as the reconciler's.
    #[must_use]
    pub fn new(rules: Arc<ActiveRules>, switches: rules::Site) -> Self {
        Self { rules, switches }
    }

    /// Identifies the rules that answer now.
    pub(crate) fn rules_hash(&self) -> String {
        let choice = self.rules.choice();
        match &choice.canary {
            Some(canary) => format!("{} {} {}", choice.active.hash(), canary.stored.number, canary.is_running()),
            None => choice.active.hash().to_owned(),
        }
    }

    /// Whether a service of the site prepares and removes generated segments.
    pub(crate) fn has_segment_service(&self) -> bool {
        self.switches.segment_service
    }

    /// The rules that answer.
    pub(crate) fn rules(&self) -> &ActiveRules {
        &self.rules
    }

    /// Returns the rules that decide a host.
    #[must_use]
    pub fn rules_of(&self, host: &HostRecord) -> Arc<RuleSet> {
        self.rules.of(host)
    }

    /// What the rules see of a host.
    #[must_use]
    pub fn snapshot(&self, host: &HostRecord, now: Timestamp) -> Snapshot {
        facts::snapshot(host, &self.switches, now)
    }

    /// Whether a tenant can get the host now. `allow_unhealthy` ignores alerts.
    #[must_use]
    pub fn availability(&self, host: &HostRecord, allow_unhealthy: bool) -> Availability {
        self.availability_for(host, None, allow_unhealthy)
    }

    /// Returns whether one tenant can get the host now. The rules see its name as `instance.tenant`, which is empty for
    /// `None`.
    pub(crate) fn availability_for(
        &self,
        host: &HostRecord,
        tenant: Option<&TenantName>,
        allow_unhealthy: bool,
    ) -> Availability {
        availability(&self.rules.of(host), host, self.snapshot_now(host), tenant, allow_unhealthy)
    }

    /// The classifications for the alert of a fenced DPU: those that keep its host from tenants and from counting as
    /// ready, and those that stop its moves.
    pub(crate) fn fencing_classifications(&self, host: &HostRecord) -> Vec<String> {
        let rules = self.rules.of(host);
        // Later ones name a cause, such as a leak.
        let all = rules.classifications_preventing(Prevented::Allocation).take(1);
        let all = all.chain(rules.classifications_preventing(Prevented::Readiness));
        let all = all.chain([rules.purposes().name_to_raise(Purpose::HoldsHost)]);
        // While the pack has the default, its gates may read that, whatever it declares.
        let all = all.chain(rules.classifications().filter(|name| Purpose::HoldsHost.is_default_of(name)));
        BTreeSet::from_iter(all).into_iter().map(str::to_owned).collect()
    }

    /// The states that hosts can be in: those of the active rules and of a canary's.
    pub fn states(&self) -> BTreeSet<String> {
        let choice = self.rules.choice();
        let of_canary = choice.canary.iter().flat_map(|canary| canary.rules.states());
        choice.active.states().chain(of_canary).map(ToString::to_string).collect()
    }

    /// True if a site's step decides the host now.
    pub(crate) fn waits_at_step(&self, host: &HostRecord) -> bool {
        let rules = self.rules.of(host);
        rules.has_site_steps() && rules.deciding_step(&self.snapshot_now(host)).is_some()
    }

    /// Why a request to the host has no effect now; `ask` sets or withdraws it.
    pub(crate) fn ignores(&self, host: &HostRecord, ask: fn(&mut rules::Requests, bool)) -> Option<String> {
        let rules = self.rules.of(host);
        let mut snapshot = self.snapshot_now(host);
        ask(&mut snapshot.requests, false);
        let before = rules.decision(&snapshot);
        ask(&mut snapshot.requests, true);
        if rules.decision(&snapshot) != before {
            return None;
        }
        let instance = if host.instance.is_some() { " with an instance" } else { "" };
        Some(format!("the rules do not do that in state {}{instance}", snapshot.state.path))
    }

    /// What the rules would decide for the host if it had this request, instead of any other of its kind.
    pub(crate) fn decision_with(&self, host: &HostRecord, request: &Request) -> Decision {
        let others = host.requests.iter().filter(|other| other.kind != request.kind);
        let requests = others.chain([request]).cloned().collect();
        without_timer(self.rules.of(host).decision(&self.snapshot_now(&HostRecord { requests, ..host.clone() }))).0
    }

    /// What they decide without any request of this kind.
    pub(crate) fn decision_without(&self, host: &HostRecord, kind: RequestKind) -> Decision {
        let requests = host.requests.iter().filter(|other| other.kind != kind).cloned().collect();
        without_timer(self.rules.of(host).decision(&self.snapshot_now(&HostRecord { requests, ..host.clone() }))).0
    }

    /// Returns true if the rules would decide otherwise without the alerts of the host's DPUs that `is_meant` selects.
    pub(crate) fn waits_for_dpu_alerts(&self, host: &HostRecord, is_meant: impl Fn(&HealthAlert) -> bool) -> bool {
        let reports = host.dpus.iter().filter_map(|dpu| host.health.get(&dpu.id)).flatten();
        if !reports.flat_map(|applied| &applied.report.alerts).any(&is_meant) {
            return false;
        }
        self.decision_without_dpu_alerts(host, is_meant) != self.decision_without_dpu_alerts(host, |_| false)
    }

    /// Returns what the rules decide without the alerts of the host's DPUs that `is_meant` selects.
    pub(crate) fn decision_without_dpu_alerts(
        &self,
        host: &HostRecord,
        is_meant: impl Fn(&HealthAlert) -> bool,
    ) -> Decision {
        let mut without = host.clone();
        for (_, reports) in without.health.iter_mut().filter(|(machine, _)| host.dpu(machine).is_some()) {
            for applied in reports {
                applied.report.alerts.retain(|alert| !is_meant(alert));
            }
        }
        without_timer(self.rules.of(host).decision(&self.snapshot_now(&without))).0
    }

    /// The switches of the site.
    pub(crate) fn switches(&self) -> &rules::Site {
        &self.switches
    }

    /// Whether the host's lifecycle is ending, and neither its state nor a later one serves this request.
    pub(crate) fn never_serves(&self, host: &HostRecord, request: &Request) -> bool {
        let rules = self.rules.of(host);
        let with =
            |requests| without_timer(rules.decision(&self.snapshot_now(&HostRecord { requests, ..host.clone() }))).0;
        rules.is_ending(&host.life.state) && with(Vec::new()) == with(vec![request.clone()])
    }

    /// What the rules want of the host's discovery image now.
    pub(crate) fn image_task(&self, host: &HostRecord) -> Option<rules::ScoutTask> {
        self.rules.of(host).scout_task(&self.snapshot_now(host), None)
    }

    /// What the host boots now, with the line that chose it; `None` if the rules do not say.
    #[must_use]
    pub fn boots(&self, host: &HostRecord) -> Option<BootChoice> {
        self.rules.of(host).boots(&self.snapshot_now(host))
    }

    /// Whether the host's rules say what hosts boot. Packs of older releases do not.
    #[must_use]
    pub fn declares_boots(&self, host: &HostRecord) -> bool {
        self.rules.of(host).declares_boots()
    }

    /// Probes and classifications in the host's reports that the rules do not declare, with their places.
    pub fn undeclared(&self, host: &HostRecord) -> Vec<String> {
        undeclared(&self.rules.of(host), host)
    }

    /// Marks names in alerts that the rules do not declare.
    pub fn mark_undeclared(&self, host: &HostRecord, alerts: &mut [site::Alert]) {
        let rules = self.rules.of(host);
        for alert in alerts.iter_mut().filter(|alert| !is_own_source(&alert.source)) {
            let probe = Some(&alert.probe).filter(|probe| !declares_probe(&rules, probe));
            let classes = alert.classifications.iter().filter(|class| !declares_classification(&rules, class));
            alert.undeclared = probe.into_iter().chain(classes).cloned().collect();
        }
    }

    /// Refuses a report that names a probe or classification which the host's rules do not declare. A report without a
    /// host, that of a rack, can be meant for the hosts of a canary or for the others.
    pub(crate) fn check_names(&self, host: Option<&HostRecord>, report: &HealthReport) -> Result<(), String> {
        let choice = self.rules.choice();
        match (host, &choice.canary) {
            (Some(host), _) => check_names(choice.of(host), report),
            (None, Some(canary)) if check_names(&canary.rules, report).is_ok() => Ok(()),
            (None, _) => check_names(&choice.active, report),
        }
    }

    /// Why a tenant cannot release the host now.
    pub(crate) fn release_refusal(&self, host: &HostRecord) -> Option<String> {
        let rules = self.rules.of(host);
        let (alert, classification) = rules.prevented_by(Prevented::Release, &self.snapshot_now(host))?;
        Some(describe_alert(host, &alert, classification))
    }

    /// What the host's tenant may know of the first alert that prevents something; empty if the alert says nothing to
    /// tenants.
    pub fn tenant_message(&self, what: Prevented, host: &HostRecord) -> Option<String> {
        let rules = self.rules.of(host);
        let (alert, _) = rules.prevented_by(what, &self.snapshot_now(host))?;
        let message = alert.tenant_message.unwrap_or_default();
        if message.is_empty() && rules.purposes().is_settling(&alert.id) {
            return Some("the network is checking its new configuration".to_owned());
        }
        Some(message)
    }

    /// Whether a sign of life of the host's discovery image changes what the rules decide. The first one does: from
    /// then on, it can fall silent.
    pub(crate) fn misses_image(&self, host: &HostRecord) -> bool {
        let (rules, mut snapshot) = (self.rules.of(host), self.snapshot_now(host));
        let (before, _) = without_timer(rules.decision(&snapshot));
        let is_first = snapshot.host.scout_seen_at.replace(snapshot.now).is_none();
        is_first || without_timer(rules.decision(&snapshot)).0 != before
    }

    /// The state that the tenant of the host's instance sees, with a reason if the state is not enough.
    pub(crate) fn tenant_sees(&self, host: &HostRecord) -> (TenantState, String) {
        let rules = self.rules.of(host);
        let (state, detail) = rules.tenant_sees(&self.snapshot_now(host));
        (state, detail.to_owned())
    }

    fn snapshot_now(&self, host: &HostRecord) -> Snapshot {
        self.snapshot(host, Timestamp::now())
    }
}

fn check_names(rules: &RuleSet, report: &HealthReport) -> Result<(), String> {
    let unknown = |what: &str, name: &str, known: Vec<&str>| {
        let name = types::excerpt(name);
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

/// True for the reports that the controller writes under any pack.
fn is_own_source(source: &str) -> bool {
    [CIRCLE_SOURCE, HELD_SOURCE].contains(&source)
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
        let of_others = reports.iter().filter(|applied| !is_own_source(&applied.report.source));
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
pub(crate) fn without_timer(mut decision: Decision) -> (Decision, Option<i64>) {
    let timer = match &mut decision {
        Decision::Wait(wait) => wait.recheck_after.take(),
        Decision::Error(fault) => fault.recheck_after.take(),
        Decision::Go(_) | Decision::Delete(_) => None,
    };
    (decision, timer)
}
