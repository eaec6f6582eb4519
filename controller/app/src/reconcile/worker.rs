//! One evaluation of one host: reads what is known, asks BMCs for what only they know, decides, and carries it out.

use std::{
    collections::HashMap,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use proto::MachineId;
use rules::{Decision, Explanation, RuleSet, Seen, Snapshot};
use tracing::{Instrument as _, info_span, warn};

use super::{
    commit,
    context::{Context, Evaluated},
    counters::ReconcileEvent,
    evaluation::Evaluation,
    observe::Questions,
    permits::Permit,
    settled::Settled,
};
use crate::{
    Timestamp, act, facts, rule_packs,
    store::{self, Author, HostRecord, Outcome, OutcomeKind, StoreError, Transition},
};

/// Limit for rounds of questions to BMCs for one decision.
const MAX_ROUNDS: usize = 6;

/// Evaluates hosts, one per call.
pub(super) struct Worker {
    pub(super) context: Context,
    /// The last decision of each waiting host.
    last: Mutex<HashMap<MachineId, LastDecision>>,
}

/// The last decision to wait.
struct LastDecision {
    /// What it was decided on.
    seen: Seen,
    due: Option<Instant>,
    /// What the decision needed to know from BMCs.
    questions: Questions,
    /// Whether it stays the same however recently the DPUs have reported.
    settled: bool,
    /// If it waits for neither BMCs nor services: how long DPUs may be silent, and when something else is due.
    rests: Option<(Duration, Option<Instant>)>,
}

impl Worker {
    pub(super) fn new(context: Context) -> Self {
        Self { context, last: Mutex::default() }
    }

    /// Evaluates a host once. An error is from the database: nothing was decided.
    pub(super) async fn evaluate(&self, host: &MachineId, permit: &Permit) -> Result<Evaluated, StoreError> {
        let done = self.decide(host, permit).await?;
        // With the work that was offered just now. Nobody reports that its time is up.
        let record = self.context.store.cached().await?.host(host);
        let deadline = record.iter().flat_map(|record| &record.work).map(|order| order.deadline());
        let deadline = deadline.chain(record.as_ref().and_then(|record| record.next_report_expiry())).min();
        Ok(done.or_after(deadline.map(|deadline| deadline.since(Timestamp::now()) + Duration::from_millis(1))))
    }

    async fn decide(&self, host: &MachineId, permit: &Permit) -> Result<Evaluated, StoreError> {
        // From here on, unchanged reports mark the host again, until it is known that they make no difference.
        self.context.dirty.settle(host, false);
        let Some(mut record) = self.context.store.cached().await?.current(host) else {
            self.context.counters.overdue(host, None);
            self.context.counters.withheld(host, false);
            self.context.counters.undeclared(host, 0);
            return Ok(Evaluated::Gone);
        };
        if record.is_ahead(Timestamp::now()) {
            return self.clamp_future_timestamps(&record).await;
        }
        if record.work.iter().any(|order| order.deadline() <= Timestamp::now()) {
            return self.expire_work(host).await;
        }
        if record.next_report_expiry().is_some_and(|at| at <= Timestamp::now()) {
            return self.expire_reports(host).await;
        }
        let rules = self.context.rules.of(&record);
        if record.life.state.as_str().is_empty() {
            return self.begin(&record, &rules).await;
        }
        let mut questions = self.asked_before(host);
        let has_other_reasons = questions.ask(&self.context, permit, &mut record).await?;
        let snapshot_of = |record: &HostRecord| facts::snapshot(record, &self.context.settings.site, Timestamp::now());
        let mut snapshot = snapshot_of(&record);
        let pause = self.order_image_work(&mut record, &rules, &snapshot).await?;
        let until_late = facts::until_overdue(&snapshot, &rules);
        let late = until_late == Some(Duration::ZERO);
        self.context.counters.overdue(host, late.then_some(&record.life.state));
        self.context.counters.withheld(host, rule_packs::is_withheld(&rules, &record, &snapshot));
        self.context.counters.undeclared(host, rule_packs::undeclared(&rules, &record).len());
        if !has_other_reasons && let Some(rest) = self.nothing_new(host, &snapshot, &rules) {
            self.context.counters.count(ReconcileEvent::Unchanged);
            self.archive(&record, &questions).await?;
            let failing = questions.failing_for(&record, Timestamp::now());
            return Ok(questions.poll(Evaluated::Stays(rest), &rules, failing).or_after(until_late).or_after(pause));
        }
        let mut explained = rules.explain(&snapshot);
        // With the BMC's answers, other arms can need facts that were not read yet.
        for _ in 0..MAX_ROUNDS {
            let next = Questions::of(&explained);
            if next == questions {
                break;
            }
            questions = next;
            questions.ask(&self.context, permit, &mut record).await?;
            snapshot = snapshot_of(&record);
            explained = rules.explain(&snapshot);
        }
        let depends_on_bmcs = Questions::are_open(&explained);
        let Explanation { decision, arms, .. } = explained;
        self.context.counters.count(ReconcileEvent::Decision);
        let evaluation = Evaluation {
            context: &self.context,
            permit,
            rules: &rules,
            record: &record,
            snapshot: &snapshot,
            decision: &decision,
            arms: &arms,
            depends_on_bmcs,
        };
        // The state's version is in the history and the journal, too.
        let (name, version) = (&record.host.name, record.life.version);
        let span = info_span!("decision", id = %format_args!("{name}/{version}"), rules = %format_args!("{:.12}", rules.hash()));
        let done = evaluation.carry_out(&decision).instrument(span).await?;
        let quiet = match &decision {
            Decision::Wait(wait) => wait.actions.is_empty() && wait.dpus.iter().all(|step| step.actions.is_empty()),
            Decision::Error(_) => true,
            Decision::Go(_) | Decision::Delete(_) => false,
        };
        if quiet {
            self.archive(&record, &questions).await?;
        }
        let polled = questions
            .poll(done, &rules, questions.failing_for(&record, Timestamp::now()))
            .or_after(until_late)
            .or_after(pause);
        let last = match done {
            Evaluated::Stays(recheck) if quiet => rules.seen(&snapshot).map(|seen| {
                let at = |rest| types::steady_now() + rest;
                let now = Timestamp::from_micros(snapshot.now);
                let settled = Settled::of(&decision, &record, &rules, &self.context.settings.site, now);
                let has_no_work = record.work.is_empty() && pause.is_none();
                let resting = settled.filter(|_| questions == Questions::default() && has_no_work);
                let rests = resting.and_then(|Settled { silence, other_guard }| {
                    Some((silence?, other_guard.into_iter().chain(until_late.filter(|_| !late)).min().map(at)))
                });
                LastDecision { settled: settled.is_some(), rests, seen, due: recheck.map(at), questions }
            }),
            _ => None,
        };
        self.remember(host, last);
        Ok(polled)
    }

    /// Gives the discovery images the orders that the rules ask for. Returns the time until one can be offered again.
    async fn order_image_work(
        &self,
        record: &mut HostRecord,
        rules: &RuleSet,
        snapshot: &Snapshot,
    ) -> Result<Option<Duration>, StoreError> {
        let plan = act::ImagePlan::of(record, rules, snapshot);
        if plan.is_empty() {
            return Ok(plan.pause);
        }
        let settings = &self.context.settings;
        let mut tx = self.context.store.write().await?;
        // The work may have been reported meanwhile.
        let (fresh, now) = (tx.host_record(&record.host.id).await?, Timestamp::now());
        let plan = act::ImagePlan::of(&fresh, rules, &facts::snapshot(&fresh, &settings.site, now));
        plan.write(&mut tx, &fresh, settings.work_limit, now).await?;
        record.work = tx.open_work_of(&record.host.id).await?;
        tx.commit().await?;
        Ok(plan.pause)
    }

    /// Archives the past of a host that waits without acting.
    async fn archive(&self, record: &HostRecord, questions: &Questions) -> Result<(), StoreError> {
        let last = act::last_to_archive(record, Timestamp::now());
        let Some(last) = last.filter(|_| *questions == Questions::default()) else { return Ok(()) };
        let mut tx = self.context.store.write().await?;
        tx.archive_actions(&record.host.id, last, act::FIND_SKU_MATCH).await?;
        tx.commit().await
    }

    /// Timestamps in the future are from a clock that was ahead. Anything new would count as older than they are.
    async fn clamp_future_timestamps(&self, record: &HostRecord) -> Result<Evaluated, StoreError> {
        let mut tx = self.context.store.write().await?;
        let times = tx.clamp_future_timestamps(&record.host.id).await?;
        tx.commit().await?;
        warn!(host = %record.host.name, times, "the clock was ahead: future timestamps were set to now, in order");
        Ok(Evaluated::Conflict)
    }

    /// Work that no service has done in time has failed: the host is evaluated again with that.
    async fn expire_work(&self, host: &MachineId) -> Result<Evaluated, StoreError> {
        let mut tx = self.context.store.write().await?;
        act::expire_work(&mut tx, host, Timestamp::now()).await?;
        tx.commit().await?;
        Ok(Evaluated::Conflict)
    }

    /// Removes health reports whose time is up: the host is evaluated again without them.
    async fn expire_reports(&self, host: &MachineId) -> Result<Evaluated, StoreError> {
        let mut tx = self.context.store.write().await?;
        let sources = tx.remove_expired_reports(host, Timestamp::now()).await?;
        // Another host of the rack may have been first.
        if !sources.is_empty() {
            tx.describe(format!("health: removed the report of `{}`", sources.join("`, `")));
            let changed = tx.changed_machines().into_iter();
            let hosts: Vec<_> = changed.filter(|machine| machine.kind() != proto::MachineKind::Dpu).collect();
            store::by(Some(Author::controller("it has expired")), tx.commit()).await?;
            self.context.dirty.mark_many(hosts);
        }
        Ok(Evaluated::Conflict)
    }

    /// Moves a new host to the initial state.
    async fn begin(&self, record: &HostRecord, rules: &RuleSet) -> Result<Evaluated, StoreError> {
        let now = Timestamp::now().max(Timestamp::from_micros(record.life.version.micros().saturating_add(1)));
        let outcome =
            Outcome { kind: OutcomeKind::Go, reason: "new in the site".to_owned(), at: now, ..Outcome::default() };
        let transition = Transition {
            to: rules.initial().clone(),
            outcome,
            pack_hash: rules.hash().to_owned(),
            ..Transition::default()
        };
        let mut tx = self.context.store.write().await?;
        match tx.commit_transition(&record.host.id, record.life.version, &transition, now).await {
            Err(StoreError::Conflict { .. }) => return Ok(Evaluated::Conflict),
            other => other?,
        };
        if self.context.rules.replaced_since(record, rules.hash()) {
            return Ok(Evaluated::Conflict);
        }
        tx.commit().await?;
        Ok(Evaluated::Moved)
    }

    /// If nothing that rules can see of a waiting host has changed, and no time guard is due: the time until one is.
    #[allow(clippy::option_option, reason = "the outer one is the answer, the inner one is whether there is a timer")]
    fn nothing_new(&self, host: &MachineId, snapshot: &Snapshot, rules: &RuleSet) -> Option<Option<Duration>> {
        let last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let last = last.get(host)?;
        let now = types::steady_now();
        if last.due.is_some_and(|due| due <= now) {
            return None;
        }
        rules.seen(snapshot)?.is_like(&last.seen).then(|| {
            self.context.dirty.settle(host, last.settled);
            last.due.map(|due| due.saturating_duration_since(now))
        })
    }

    /// For a host whose timer is due only because a DPU might have fallen silent, and none has: the time until its next.
    pub(super) fn postponed(&self, host: &MachineId) -> Option<Duration> {
        // It is not after an evaluation that failed.
        self.context.dirty.is_settled(host).then_some(())?;
        let (silence, until) = self.last.lock().unwrap_or_else(PoisonError::into_inner).get(host)?.rests?;
        // The timer may be that of a health report which expires.
        let site = self.context.store.known_site()?;
        site.host(host)?.next_report_expiry().is_none().then_some(())?;
        let (oldest, now) = (site.oldest_report(host)?, Timestamp::now());
        let other = until.map_or(Duration::MAX, |until| until.saturating_duration_since(types::steady_now()));
        Some(silence.saturating_sub(now.since(oldest)).min(other)).filter(|rest| !rest.is_zero() && oldest <= now)
    }

    fn asked_before(&self, host: &MachineId) -> Questions {
        let last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        last.get(host).map(|last| last.questions.clone()).unwrap_or_default()
    }

    fn remember(&self, host: &MachineId, decision: Option<LastDecision>) {
        self.context.dirty.settle(host, decision.as_ref().is_some_and(|decision| decision.settled));
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        match decision {
            Some(decision) => drop(last.insert(host.clone(), decision)),
            None => drop(last.remove(host)),
        }
    }

    /// Stores that the evaluation of a host took too long.
    pub(super) async fn cut_off(&self, host: &MachineId) -> Result<(), StoreError> {
        self.context.counters.count(ReconcileEvent::Late);
        let limit = self.context.settings.step_limit.as_secs();
        let mut tx = self.context.store.write().await?;
        let life = tx.life(host).await?;
        let reason = format!("handling the host did not end within {limit} s; it is tried again");
        if let Some(life) = commit::failing(&life, &reason, "", Timestamp::now()) {
            tx.store_stay(host, &life).await?;
        }
        tx.commit().await
    }
}
