//! A canary that is running: its hosts, and what has been observed of them.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use fleet::{HostRecord, OutcomeKind};
use proto::MachineId;
use rules::{Decision, RuleSet, Snapshot, Wait};
use store::{CanaryOutcome, StoredCanary};
use types::Timestamp;

use super::{
    availability::{Availability, availability},
    difference::Aspect,
    share::HostCount,
    views::view_changes,
};
use crate::facts;

/// A canary whose pack decides hosts.
#[derive(Debug)]
pub(super) struct Canary {
    pub(super) rules: Arc<RuleSet>,
    pub(super) stored: StoredCanary,
    seen: Mutex<Observed>,
}

/// What the looks so far have found.
#[derive(Debug)]
pub(super) struct Observed {
    /// When its time is up.
    pub(super) due: Instant,
    /// Hosts that have failed since the start, with the cause. One that has recovered may fail again.
    failed: BTreeMap<MachineId, String>,
    /// Since when each host has been in trouble at every look.
    pub(super) troubled: BTreeMap<MachineId, Instant>,
    pub(super) obstacle: String,
    first_looks: BTreeMap<MachineId, FirstLook>,
}

/// How a host was when the canary first looked at it. This shows a later move or failure even if the clock was set back,
/// so that their times are before the canary's start.
#[derive(Debug, Clone, Copy)]
struct FirstLook {
    state_number: u64,
    had_failure: bool,
}

/// How a canary is doing.
#[derive(Debug)]
pub struct CanaryProgress {
    /// Its pack, hosts and plan.
    pub stored: StoredCanary,
    /// By name: all its hosts while it runs, and afterwards those that its pack still decides.
    pub hosts: Vec<CanaryHost>,
    /// Until it can be promoted.
    pub time_left: Duration,
    /// Why it is not promoted although its time is up; empty if nothing is in the way.
    pub obstacle: String,
}

impl CanaryProgress {
    /// Without what only a running one has.
    pub fn of(stored: StoredCanary) -> Self {
        Self { stored, hosts: Vec::new(), time_left: Duration::ZERO, obstacle: String::new() }
    }
}

/// How one of its hosts is doing.
#[derive(Debug)]
pub struct CanaryHost {
    id: MachineId,
    /// Of the host.
    pub name: String,
    /// Its present state.
    pub state: String,
    /// The organization that has its instance, if it has one.
    pub tenant: Option<String>,
    /// Whether it has changed its state since the canary began.
    pub has_moved: bool,
    /// Why it counts against the canary, if it does.
    pub trouble: Option<String>,
    /// For how long it has.
    pub troubled_for: Duration,
}

impl Canary {
    pub(super) fn new(rules: Arc<RuleSet>, stored: StoredCanary) -> Self {
        let left = stored.started_at.after(stored.plan.duration).since(Timestamp::now());
        let due = types::steady_now() + left.max(stored.plan.patience).min(stored.plan.duration);
        let seen = Observed {
            due,
            failed: BTreeMap::new(),
            troubled: BTreeMap::new(),
            obstacle: String::new(),
            first_looks: BTreeMap::new(),
        };
        Self { rules, stored, seen: Mutex::new(seen) }
    }

    pub(super) fn is_running(&self) -> bool {
        self.stored.end.is_none()
    }

    pub(super) fn seen(&self) -> MutexGuard<'_, Observed> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn host(&self, record: &HostRecord, trouble: Option<String>) -> CanaryHost {
        let since = if trouble.is_some() { self.seen().troubled.get(&record.host.id).copied() } else { None };
        CanaryHost {
            id: record.host.id.clone(),
            name: record.host.name.clone(),
            state: record.life.state.to_string(),
            tenant: record.instance.as_ref().map(|instance| instance.tenant.clone()),
            has_moved: self.has_moved(record),
            trouble,
            troubled_for: since.map(|since| types::steady_now().saturating_duration_since(since)).unwrap_or_default(),
        }
    }

    fn first_look(&self, record: &HostRecord) -> FirstLook {
        let look = FirstLook { state_number: record.life.version.number(), had_failure: record.life.failure.is_some() };
        *self.seen().first_looks.entry(record.host.id.clone()).or_insert(look)
    }

    fn has_moved(&self, record: &HostRecord) -> bool {
        let version = record.life.version;
        version.number() > self.first_look(record).state_number || version.micros() > self.stored.started_at.micros()
    }

    /// What is wrong with a host that the pack may be the cause of.
    pub(super) fn trouble(&self, record: &HostRecord, snapshot: &Snapshot, active: &RuleSet) -> Option<String> {
        let had_failure = self.first_look(record).had_failure;
        if let Some(failure) = &record.life.failure
            && (!had_failure || failure.at >= self.stored.started_at)
        {
            self.seen().failed.insert(record.host.id.clone(), failure.cause.clone());
        }
        if let Some(cause) = self.seen().failed.get(&record.host.id) {
            return Some(format!("has failed: {cause}"));
        }
        let is_excused = self.stored.excused.contains(&record.host.id) && !self.has_moved(record);
        let own = if is_excused { None } else { own_trouble(record, snapshot, &self.rules) };
        let held_up = || {
            let Decision::Wait(wait) = self.rules.decision(snapshot) else { return None };
            let instead = match active.decision(snapshot) {
                Decision::Go(go) => format!("go to {}", go.to),
                Decision::Delete(_) => "delete it".to_owned(),
                // Many states do several steps, one after the other, while the host waits.
                Decision::Wait(other) if first_action(&wait).is_none() => format!("do {}", first_action(&other)?),
                Decision::Wait(_) | Decision::Error(_) => return None,
            };
            Some(format!("waits where the active rules {instead}: {}", wait.reason))
        };
        own.or_else(held_up)
            .or_else(|| self.kept_from_tenants(record, snapshot, active))
            .or_else(|| self.other_view(record, snapshot, active))
    }

    /// A view of the host that differs from that of the active rules. It moves no host, so nothing else would show it.
    fn other_view(&self, record: &HostRecord, snapshot: &Snapshot, active: &RuleSet) -> Option<String> {
        let changes = view_changes(&record.host.name, snapshot, active, &self.rules);
        changes.into_iter().filter(|change| change.counts(snapshot, active)).find_map(|change| {
            let what = match change.aspect {
                Aspect::Boots => "would boot",
                Aspect::ImageTask => "has the image task",
                Aspect::TenantSees => "is shown to its tenant as",
                Aspect::Release => "would have its release",
                Aspect::Decision | Aspect::Allocatable | Aspect::Attention => return None,
            };
            Some(format!("{what} {} instead of {}", change.after, change.before))
        })
    }

    /// Why the pack keeps a host from tenants, if the active rules would not.
    fn kept_from_tenants(&self, record: &HostRecord, snapshot: &Snapshot, active: &RuleSet) -> Option<String> {
        if record.instance.is_some() {
            return None;
        }
        let state = &record.life.state;
        if !active.has_state(state) && self.rules.sla(snapshot).is_none() {
            let is_free = availability(&self.rules, record, snapshot.clone(), None, false) == Availability::Free;
            return (!is_free)
                .then(|| format!("cannot be allocated in the new state {state}, which has no time limit"));
        }
        let why = match availability(&self.rules, record, snapshot.clone(), None, false) {
            Availability::Free => return None,
            Availability::Unallocatable(blocker) => blocker.describe(record),
            Availability::Busy(reason) => reason,
        };
        let was_free = availability(active, record, snapshot.clone(), None, false) == Availability::Free;
        was_free.then(|| format!("cannot be allocated, unlike with the active rules: {why}"))
    }

    /// Notes which hosts are in trouble. Returns how the canary has to end now, and why.
    pub(super) fn judge(&self, hosts: &[CanaryHost]) -> Option<(CanaryOutcome, String)> {
        let (plan, now, mut seen) = (&self.stored.plan, types::steady_now(), self.seen());
        let troubled: Vec<_> = hosts.iter().filter(|host| host.trouble.is_some()).collect();
        let since = |host: &&CanaryHost| (host.id.clone(), seen.troubled.get(&host.id).copied().unwrap_or(now));
        (seen.troubled, seen.obstacle) = (troubled.iter().map(since).collect(), String::new());
        let (all, percent) = (hosts.len(), plan.tolerated_percent);
        let whole = HostCount::of(hosts.iter().map(|host| host.tenant.is_some()));
        let too_many = |some: &[&CanaryHost]| {
            HostCount::of(some.iter().map(|host| host.tenant.is_some())).beyond(f64::from(percent) / 100.0, whole)
        };
        let lasting: Vec<_> = troubled.iter().copied().filter(|host| host.troubled_for >= plan.patience).collect();
        if let Some((count, first)) = too_many(&lasting).zip(lasting.iter().min_by_key(|host| host.tenant.is_none())) {
            let (name, trouble) = (&first.name, first.trouble.as_deref().unwrap_or_default());
            let why = format!("{count} in trouble, more than {percent} %; {name} {trouble}");
            return Some((CanaryOutcome::Reverted, why));
        }
        // The pack may have done that itself.
        let (chosen, deleted) = (self.stored.hosts.len(), self.stored.hosts.len() - all);
        if hosts.is_empty() || deleted * 100 > percent as usize * chosen {
            return Some((CanaryOutcome::Reverted, format!("{deleted} of {chosen} hosts were deleted")));
        }
        if now < seen.due {
            return None;
        }
        if too_many(&troubled).is_some() {
            seen.obstacle = "too many hosts are in trouble, but not for long enough to count".to_owned();
            return None;
        }
        let moved = hosts.iter().filter(|host| host.has_moved).count();
        let why = format!("the canary has passed: of {all} hosts, {moved} moved, {} in trouble", troubled.len());
        Some((CanaryOutcome::Promoted, why))
    }
}

fn first_action(wait: &Wait) -> Option<&str> {
    wait.actions.iter().chain(wait.dpus.iter().flat_map(|step| &step.actions)).next().map(|action| &*action.name)
}

/// What is wrong with a host that does not move, without a comparison with other rules.
pub(super) fn own_trouble(record: &HostRecord, snapshot: &Snapshot, rules: &RuleSet) -> Option<String> {
    if record.life.outcome.kind == OutcomeKind::Error {
        return Some(format!("has an error: {}", record.life.outcome.reason));
    }
    facts::is_overdue(snapshot, rules).then(|| format!("has exceeded the time limit of {}", record.life.state))
}
