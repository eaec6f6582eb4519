//! Whether a host can be allocated: the one rule for allocations, the search for a free host, lists and metrics. Pure.

use fleet::{HostRecord, TenantName};
use rules::{Decision, Prevented, Purpose, RuleSet, Snapshot};
use types::HealthAlert;

use crate::{
    interlocks::{Held, Interlock, Unreadable},
    periodic_work::is_periodic,
    power,
    status::dpu_health::silence_classifications,
};

/// Why a host that may still have data of its last tenant is refused.
const UNCLEANED: &str = "it has not been cleaned since its last tenant";

/// Why a host with the label `reserved` is refused, in whatever state the rules offer it.
const RESERVED: &str = "it is reserved for another tenant";

/// Whether a tenant can get a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Availability {
    /// Yes.
    Free,
    /// It is free, but kept from tenants.
    Unallocatable(Blocker),
    /// It has an instance or an unreadable finding, or the rules accept none in its state; with the reason.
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
    /// The rules keep it in the state of free hosts, and would not start an instance; with the reason.
    Rules(String),
}

impl Blocker {
    /// In a few words that many hosts can have in common.
    #[must_use]
    pub fn cause(self) -> String {
        match self {
            Self::Uncleaned => "not cleaned".to_owned(),
            Self::Alert(alert, _) => alert.id,
            Self::NoPrimaryDpu => "no primary DPU".to_owned(),
            Self::Rules(_) => "blocked by the rules".to_owned(),
        }
    }

    /// In full, for operators.
    #[must_use]
    pub fn describe(&self, host: &HostRecord) -> String {
        match self {
            Self::Uncleaned => UNCLEANED.to_owned(),
            Self::Alert(alert, classification) => describe_alert(host, alert, classification),
            Self::NoPrimaryDpu => "the site knows no primary DPU of it".to_owned(),
            Self::Rules(reason) => reason.clone(),
        }
    }
}

/// Whether a tenant can get a host. It is free if the rules leave it in its state, and would change that for an
/// instance of `tenant`, which is `None` if no tenant in particular asks. `allow_unhealthy` ignores alerts.
pub(super) fn availability(
    rules: &RuleSet,
    host: &HostRecord,
    snapshot: Snapshot,
    tenant: Option<&TenantName>,
    allow_unhealthy: bool,
) -> Availability {
    if host.instance.is_none()
        && let Some(unreadable) = Unreadable::first(host)
    {
        return Availability::Busy(unreadable.describe());
    }
    // The rules do not run for such a host, so their decision says nothing.
    if host.instance.is_none() && snapshot.host.kept_off {
        let reason = power::why_kept_off(host);
        let is_free = is_in_free_state(rules, &snapshot);
        return if is_free { Availability::Unallocatable(Blocker::Rules(reason)) } else { Availability::Busy(reason) };
    }
    let blocker = blocker(rules, &snapshot, allow_unhealthy);
    let is_reserved = tenant.is_some_and(|tenant| is_reserved_against(host, tenant)) && rules.enforces_reservations();
    match (by_decisions(rules, snapshot, tenant, allow_unhealthy, PutOff::of(host)), blocker) {
        (Availability::Free, _) if is_reserved => Availability::Unallocatable(Blocker::Rules(RESERVED.to_owned())),
        (Availability::Free, Some(blocker)) => Availability::Unallocatable(blocker),
        (_, Some(Blocker::Uncleaned)) => Availability::Busy(UNCLEANED.to_owned()),
        (by_rules, _) => by_rules,
    }
}

/// True if the host's label `reserved` names another tenant. Lists ask for no tenant, and so show such a host as free.
pub(crate) fn is_reserved_against(host: &HostRecord, tenant: &TenantName) -> bool {
    host.host.reserved_for().is_some_and(|owner| !tenant.is(owner))
}

/// Why a host that is free cannot be allocated. This runs with each decision, so it asks the rules for their decisions
/// only if the host is in the state of free hosts or has a blocker.
#[must_use]
pub fn unallocatable(rules: &RuleSet, host: &HostRecord, snapshot: &Snapshot) -> Option<Blocker> {
    if snapshot.instance.present {
        return None;
    }
    // Nearly all free hosts end here, after one decision. A host whose decisions fail needs both.
    if blocker(rules, snapshot, false).is_none()
        && (!is_in_free_state(rules, snapshot)
            || (host.life.outcome.kind != fleet::OutcomeKind::Error && starts_instance(rules, snapshot.clone())))
    {
        return None;
    }
    match availability(rules, host, snapshot.clone(), None, false) {
        Availability::Unallocatable(blocker) => Some(blocker),
        Availability::Free | Availability::Busy(_) => None,
    }
}

/// Why a host cannot be allocated, from its facts alone: a replay has no record of the host.
pub(super) fn obstacle(rules: &RuleSet, snapshot: &Snapshot) -> Option<String> {
    let blocker = match blocker(rules, snapshot, false) {
        Some(blocker) => blocker,
        None => match by_decisions(rules, snapshot.clone(), None, false, PutOff::PeriodicWork) {
            Availability::Free => return None,
            Availability::Busy(reason) => return Some(reason),
            Availability::Unallocatable(blocker) => blocker,
        },
    };
    Some(match blocker {
        Blocker::Uncleaned => UNCLEANED.to_owned(),
        Blocker::Alert(alert, classification) => format!("alert {} has {classification}", alert.id),
        Blocker::NoPrimaryDpu => blocker.cause(),
        Blocker::Rules(reason) => reason,
    })
}

fn starts_instance(rules: &RuleSet, mut snapshot: Snapshot) -> bool {
    snapshot.instance.present = true;
    matches!(rules.decision(&snapshot), Decision::Go(_))
}

/// True if the interlock `wipe` would hold the hand-over. A new host that is still being set up is only busy.
fn awaits_wipe(rules: &RuleSet, snapshot: &Snapshot) -> bool {
    let awaits_first_wipe = snapshot.host.is_new && snapshot.site.boot_service && rules.declares_boots();
    snapshot.host.cleaning_due || (awaits_first_wipe && is_in_free_state(rules, snapshot))
}

fn is_in_free_state(rules: &RuleSet, snapshot: &Snapshot) -> bool {
    rules.is_for(Purpose::Free, &snapshot.state.path)
}

/// Returns the first thing that keeps a host from tenants, whatever the rules decide for it.
///
/// This is the only such list. It reads nothing but the snapshot, so that dry runs and replays judge as allocations do.
fn blocker(rules: &RuleSet, snapshot: &Snapshot, allow_unhealthy: bool) -> Option<Blocker> {
    if awaits_wipe(rules, snapshot) {
        return Some(Blocker::Uncleaned);
    }
    if snapshot.host.kept_off {
        return Some(Blocker::Rules("an operator or a rule has turned it off".to_owned()));
    }
    if snapshot.host.went_off {
        return Some(Blocker::Rules("it is off".to_owned()));
    }
    if !allow_unhealthy && let Some((alert, classification)) = rules.prevented_by(Prevented::Allocation, snapshot) {
        return Some(Blocker::Alert(Box::new(alert), classification.to_owned()));
    }
    let out_of_service =
        |alert| Blocker::Alert(Box::new(alert), rules.purposes().name_to_raise(Purpose::OutOfService).to_owned());
    if let Some(alert) = unclean_port(rules, snapshot) {
        return Some(out_of_service(alert));
    }
    if !allow_unhealthy && let Some(alert) = unproven_firmware(rules, snapshot) {
        return Some(out_of_service(alert));
    }
    if let Some(name) = harmful_site_order(rules, snapshot) {
        return Some(Blocker::Rules(format!("the work order `{name}` is still open")));
    }
    // A service may not have noticed that its order was withdrawn, so it can be at work until its lease ends.
    if snapshot.host.withdrawn_lease_until.is_some_and(|lease_end| snapshot.now < lease_end) {
        let reason = "a service may have a work order that was withdrawn or lost, and its lease has yet to end";
        return Some(Blocker::Rules(reason.to_owned()));
    }
    if snapshot.host.dpu_awaits_setup {
        return Some(Blocker::Rules("its new DPU has not been set up: run `sitectl host reset` for it".to_owned()));
    }
    lacks_primary_dpu(snapshot).then_some(Blocker::NoPrimaryDpu)
}

/// Returns an open work order of the site that could harm a tenant. If the rules no longer declare an order, its impact
/// is unknown, so it counts once a service has taken it.
fn harmful_site_order<'a>(rules: &RuleSet, snapshot: &'a Snapshot) -> Option<&'a String> {
    snapshot.host.open_site_orders.iter().find(|name| {
        if rules.actions().any(|declared| declared == *name) {
            rules.declared_impact(name) != rules::Impact::Harmless
        } else {
            snapshot.host.taken_site_orders.contains(name)
        }
    })
}

/// True if the host has DPUs, and the site does not know the one that it boots over.
fn lacks_primary_dpu(snapshot: &Snapshot) -> bool {
    let has_dpus = snapshot.host.dpus_forgotten || !snapshot.dpus.is_empty();
    has_dpus && !snapshot.dpus.iter().any(|dpu| dpu.primary)
}

/// Returns the alert of a host whose new firmware may not work. It also applies under rules that do not raise it.
fn unproven_firmware(rules: &RuleSet, snapshot: &Snapshot) -> Option<HealthAlert> {
    if !snapshot.updates.unproven {
        return None;
    }
    let id = rules.purposes().name_to_raise(Purpose::UnprovenFirmware).to_owned();
    let message = "The host has yet to prove its new firmware".to_owned();
    Some(HealthAlert { id, message, ..HealthAlert::default() })
}

/// An InfiniBand port that may be in a partition. This applies regardless of the rules, and of `allow_unhealthy`.
fn unclean_port(rules: &RuleSet, snapshot: &Snapshot) -> Option<HealthAlert> {
    let rules::Infiniband { surplus, unread, conflicts, .. } = &snapshot.infiniband;
    let port = surplus.iter().chain(unread).chain(conflicts).next()?;
    let message = format!("InfiniBand has not shown this port outside all partitions: {port}");
    let id = rules.purposes().name_to_raise(Purpose::UncleanPort).to_owned();
    Some(HealthAlert { id, message, ..HealthAlert::default() })
}

/// The moves of a free host that the controller does not make now, so that a tenant can still get the host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PutOff {
    /// The host has its turn.
    Nothing,
    /// Periodic work waits for its turn.
    PeriodicWork,
    /// In addition, the interlock `fleet` holds the move that the rules have decided.
    Retirement,
}

impl PutOff {
    fn of(host: &HostRecord) -> Self {
        if host.has_periodic_work_slot() {
            Self::Nothing
        } else if Held::of(host).is_some_and(|held| held.interlock() == Interlock::Fleet) {
            Self::Retirement
        } else {
            Self::PeriodicWork
        }
    }

    /// Returns what the rules decide without these moves.
    fn decision(self, rules: &RuleSet, snapshot: &Snapshot) -> Decision {
        let first = rules.decision(snapshot);
        let leaves = matches!(first, Decision::Go(_) | Decision::Delete(_));
        if self == Self::Nothing || !leaves || !is_in_free_state(rules, snapshot) {
            return first;
        }
        if self == Self::Retirement {
            let mut rented = snapshot.clone();
            rented.instance.present = true;
            // The host would be held under its tenant, too.
            if rules.decision(&rented) == first {
                return first;
            }
        }
        let explained = rules.explain_past(snapshot, &mut |decision, facts| {
            (self == Self::Retirement && *decision == first) || is_periodic(rules, snapshot, decision, facts)
        });
        explained.decision
    }
}

/// The decision for a host without an instance. An alert about silence can stay due for minutes after a start, and hides
/// all later arms meanwhile. If it would not prevent the allocation, the snapshot is changed so that nobody is silent.
fn decision_past_silence(rules: &RuleSet, snapshot: &mut Snapshot, allow_unhealthy: bool, put_off: PutOff) -> Decision {
    let prevents = |class: &str| rules.classifications_preventing(Prevented::Allocation).any(|known| known == class);
    let hear_dpus: fn(&mut Snapshot) = |host| host.dpus.iter_mut().for_each(|dpu| dpu.observed_at = Some(host.now));
    let hear_image: fn(&mut Snapshot) = |host| host.host.scout_seen_at = Some(host.now);
    let mut decision = put_off.decision(rules, snapshot);
    for hear in [hear_dpus, hear_image] {
        let classes = silence_classifications(&decision, rules);
        if !classes.is_empty() && (allow_unhealthy || !classes.into_iter().any(prevents)) {
            hear(snapshot);
            decision = put_off.decision(rules, snapshot);
        }
    }
    decision
}

/// Whether the rules would accept an instance on the host now, regardless of the alerts that it has.
fn by_decisions(
    rules: &RuleSet,
    mut snapshot: Snapshot,
    tenant: Option<&TenantName>,
    allow_unhealthy: bool,
    put_off: PutOff,
) -> Availability {
    if snapshot.instance.present {
        return Availability::Busy("it has an instance".to_owned());
    }
    let state = snapshot.state.path.clone();
    let is_free = is_in_free_state(rules, &snapshot);
    let refused = |is_idle: bool, reason: String| match is_free && is_idle {
        true => Availability::Unallocatable(Blocker::Rules(reason)),
        false => Availability::Busy(reason),
    };
    let idle = match decision_past_silence(rules, &mut snapshot, allow_unhealthy, put_off) {
        Decision::Wait(wait) => wait,
        Decision::Go(go) => return Availability::Busy(format!("it is leaving {state} for {}", go.to)),
        Decision::Error(fault) => return refused(true, format!("it is in state {state}: {}", fault.reason)),
        Decision::Delete(_) => return Availability::Busy("it is being deleted".to_owned()),
    };
    // A host on which the rules act is decided again in a moment.
    let is_idle = idle.actions.is_empty() && idle.dpus.iter().all(|step| step.actions.is_empty());
    snapshot.instance.present = true;
    snapshot.instance.tenant = tenant.map(TenantName::to_string).unwrap_or_default();
    let reason = match rules.decision(&snapshot) {
        Decision::Go(_) if !rules.purposes().keeps_tenants_off(state.as_str()) => return Availability::Free,
        Decision::Wait(wait) if is_free || wait.reason != idle.reason => {
            format!("an instance would not start: {}", wait.reason)
        }
        Decision::Error(fault) if is_free => format!("an instance would not start: {}", fault.reason),
        _ => format!("it is in state {state}, in which the rules take no instance"),
    };
    refused(is_idle, reason)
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
    // A merged alert has a line from each of its sources, and DPUs often say the same.
    let mut lines: Vec<&str> = alert.message.lines().collect();
    lines.dedup();
    format!("alert {}{target}{of} has {classification}{colon}{}", alert.id, lines.join("; "))
}
