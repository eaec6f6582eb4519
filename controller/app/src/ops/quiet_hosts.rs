//! Remembers which hosts need no attention, so that a count of the fleet does not ask the rules about each host.
//!
//! # Invariant
//!
//! An answer is used only for the record and the rules that gave it, and only until a guard or the time limit of the
//! host's state can change by time alone. A count is therefore as current as one that asks the rules.
//!
//! Only counts read these answers. An allocation always asks the rules.

use std::{
    collections::HashMap,
    ops::Range,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError, Weak,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use fleet::{HostRecord, SiteCache, network::unconverged};
use proto::MachineId;
use rules::{Decision, RuleSet, Snapshot};
use types::Timestamp;

use super::vacancies::Vacancy;
use crate::{
    facts,
    rule_packs::{RuleQueries, unallocatable},
    status::{dpu_health::is_dpu_healthy, trouble::Conditions},
};

/// No answer is kept for longer than this.
const MAX_AGE: Duration = Duration::from_secs(300);
/// The rules count whole seconds, so a timer can be due this much earlier than it says.
const ROUNDING: Duration = Duration::from_secs(1);

/// What counts need to know of a host that needs no attention.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QuietHost {
    /// This many of its DPUs are healthy and run their configuration.
    pub dpus_ready: u64,
    pub(super) vacancy: Vacancy,
}

struct Answer {
    /// Only the addresses of these two are compared. No newer value can get an address while it is held.
    record: Weak<HostRecord>,
    rules: Weak<RuleSet>,
    valid: Range<Timestamp>,
    /// This is `None` for a host about which each count has to ask the rules.
    quiet: Option<QuietHost>,
}

/// The hosts of a site that need no attention.
pub struct QuietHosts {
    queries: RuleQueries,
    answers: Mutex<HashMap<MachineId, Answer>>,
    /// This is the time of the last count, in microseconds.
    counted_at: AtomicU64,
}

impl QuietHosts {
    pub(super) fn new(queries: RuleQueries) -> Self {
        Self { queries, answers: Mutex::default(), counted_at: AtomicU64::new(0) }
    }

    /// Returns `None` if the host may need attention at the time `now`. `record` has to be the one in `site`.
    pub fn get(&self, site: &SiteCache, record: &Arc<HostRecord>, now: Timestamp) -> Option<QuietHost> {
        self.counted_at.store(now.micros(), Ordering::Relaxed);
        if let Some(answer) = self.answers().get(&record.host.id)
            && self.holds(answer, record, now)
        {
            return answer.quiet;
        }
        self.ask(site, record, now)
    }

    /// Renews the answers that would not hold after the time `ahead`, and forgets deleted hosts. If nobody has counted
    /// lately, it forgets all answers instead.
    pub async fn renew(&self, site: &SiteCache, ahead: Duration) {
        let counted_at = Timestamp::from_micros(self.counted_at.load(Ordering::Relaxed));
        if Timestamp::now().since(counted_at) > MAX_AGE {
            *self.answers() = HashMap::new();
            return;
        }
        for record in site.after("") {
            tokio::task::consume_budget().await;
            let now = Timestamp::now();
            let will_hold =
                self.answers().get(&record.host.id).is_some_and(|answer| self.holds(answer, &record, now.after(ahead)));
            if !will_hold {
                self.ask(site, &record, now);
            }
        }
        self.answers().retain(|_, answer| answer.record.strong_count() > 0);
    }

    fn answers(&self) -> MutexGuard<'_, HashMap<MachineId, Answer>> {
        self.answers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn holds(&self, answer: &Answer, record: &Arc<HostRecord>, at: Timestamp) -> bool {
        std::ptr::eq(answer.record.as_ptr(), Arc::as_ptr(record))
            && std::ptr::eq(answer.rules.as_ptr(), Arc::as_ptr(&self.queries.rules_of(record)))
            && answer.valid.contains(&at)
    }

    fn ask(&self, site: &SiteCache, stored: &Arc<HostRecord>, now: Timestamp) -> Option<QuietHost> {
        let rules = self.queries.rules_of(stored);
        let record = site.current(&stored.host.id)?;
        let lasts = self.stays_quiet_for(&record, &rules, now);
        let mut quiet = None;
        if lasts.is_some() {
            let ready =
                record.dpus.iter().filter(|dpu| is_dpu_healthy(&record, dpu) && unconverged(&record, dpu).is_none());
            quiet = Some(QuietHost { dpus_ready: ready.count() as u64, vacancy: Vacancy::of(&record, &self.queries) });
        }
        let valid = now..now.after(lasts.unwrap_or(MAX_AGE));
        let answer = Answer { record: Arc::downgrade(stored), rules: Arc::downgrade(&rules), valid, quiet };
        self.answers().insert(stored.host.id.clone(), answer);
        quiet
    }

    /// Returns how long a host needs no attention if nothing but the time changes, or `None` if it may need some now.
    fn stays_quiet_for(&self, record: &HostRecord, rules: &RuleSet, now: Timestamp) -> Option<Duration> {
        let snapshot = self.queries.snapshot(record, now);
        if !is_quiet(record, rules, &snapshot) {
            return None;
        }
        let mut lasts = facts::until_overdue(&snapshot, rules).unwrap_or(MAX_AGE).min(MAX_AGE);
        if record.instance.is_none() {
            let Decision::Wait(wait) = rules.decision(&snapshot) else { return None };
            if !wait.actions.is_empty() || wait.dpus.iter().any(|step| !step.actions.is_empty()) {
                return None;
            }
            // The timer covers all arms of the state, also those that would start an instance.
            if let Some(seconds) = wait.recheck_after {
                lasts = lasts.min(Duration::from_secs(u64::try_from(seconds).unwrap_or_default()));
            }
        }
        lasts = lasts.saturating_sub(ROUNDING);
        // A health report that no arm reads has no timer, but it can withhold a host too.
        let at_the_end = self.queries.snapshot(record, now.after(lasts));
        if is_quiet(record, rules, &at_the_end) { Some(lasts) } else { None }
    }
}

fn is_quiet(record: &HostRecord, rules: &RuleSet, snapshot: &Snapshot) -> bool {
    let is_withheld = unallocatable(rules, record, snapshot).is_some();
    Conditions::of(record, rules, snapshot, is_withheld) == Conditions::default()
}
