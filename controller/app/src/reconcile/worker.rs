//! One evaluation of one host: upkeep, decide, ask the interlocks, act, schedule.

use std::{sync::Arc, time::Duration};

use fleet::{HostRecord, RequestKind};
use proto::MachineId;
use rules::{Decision, Deed, Explanation, RuleSet, Snapshot};
use store::StoreError;
use tracing::{Instrument as _, info_span};
use types::Timestamp;

use super::{
    circles::Circles,
    context::Context,
    counters::ReconcileEvent,
    evaluation::Evaluation,
    gauges::Observed,
    interlocking,
    last_decisions::LastDecisions,
    look_ahead::hold_ahead,
    observe::Questions,
    permits::Permit,
    power::{self, Taken},
    relock, retirement,
    schedule::{Evaluated, Outcome},
    settled,
    start_grace::StartGrace,
    step_memory, stuck,
    turns::{Applicant, Turn, Turns},
    update_slots::UpdateSlots,
    upkeep,
};
use crate::{
    facts,
    interlocks::{Hold, Intent, Interlock, Refusal, hand_over_hold},
    periodic_work::PeriodicWork,
    rule_packs::{self, RuleQueries},
};

/// Limit for rounds of questions to BMCs for one decision.
const MAX_ROUNDS: usize = 6;

/// An order for power takes fewer steps than this.
const MAX_POWER_STEPS: usize = 8;

/// Evaluates hosts, one per call.
pub(super) struct Worker {
    pub(super) context: Context,
    pub(super) start_grace: StartGrace,
    last_decisions: LastDecisions,
    circles: Circles,
    update_slots: UpdateSlots,
    turns: Turns,
    queries: RuleQueries,
}

/// A decision that was carried out, and what else its host waits for.
struct Decided {
    outcome: Outcome,
    /// What the decision needed to know from BMCs.
    questions: Questions,
    /// Time until the host exceeds its state's time limit; zero if it has.
    until_overdue: Option<Duration>,
    /// Time until its discovery image can be given an order again.
    image_retry: Option<Duration>,
}

impl Worker {
    pub(super) fn new(context: Context) -> Self {
        Self {
            queries: RuleQueries::new(Arc::clone(&context.rules), context.settings.site.clone()),
            turns: Turns::default(),
            context,
            start_grace: StartGrace::default(),
            last_decisions: LastDecisions::default(),
            circles: Circles::default(),
            update_slots: UpdateSlots::default(),
        }
    }

    /// Evaluates a host once. An error is from the database: nothing was decided.
    pub(super) async fn evaluate(&self, host: &MachineId, permit: &Permit) -> Result<Outcome, StoreError> {
        let outcome = self.evaluate_host(host, permit).await?;
        let Context { store, dirty, rules, .. } = &self.context;
        self.update_slots.wake(store, dirty, rules).await?;
        Ok(outcome)
    }

    async fn evaluate_host(&self, host: &MachineId, permit: &Permit) -> Result<Outcome, StoreError> {
        let Some(mut record) = upkeep::current_record(&self.context, host).await? else { return Ok(self.forget(host)) };
        let rules = self.context.rules.of(&record);
        if record.life.state.as_str().is_empty() {
            return Ok(upkeep::enter_initial_state(&self.context, &record, &rules).await?.into());
        }
        if Box::pin(interlocking::hold_if_unreadable(&self.context, &record)).await? {
            self.last_decisions.remove(host);
            self.update_gauges(&record, &rules, &self.context.snapshot(&record));
            return Ok(Evaluated::Stays(Some(self.context.settings.sweep)).into());
        }
        if let Some(returned) = Box::pin(interlocking::return_to_tenant(&self.context, &record, &rules)).await? {
            self.last_decisions.remove(host);
            return Ok(returned.into());
        }
        let store = &self.context.store;
        let has_noted = Box::pin(interlocking::update_findings(&self.context, &record, &rules)).await?;
        let has_returned = Box::pin(retirement::end_if_back(&self.context, &record, &rules)).await?;
        let has_remembered = Box::pin(step_memory::update(&self.context, &record, &rules, &self.queries)).await?;
        let has_slot_changed = self.update_slots.admit(store, &record, &rules, &self.queries).await?;
        if has_slot_changed || has_noted || has_returned || has_remembered {
            let Some(admitted) = store.cached().await?.current(host) else { return Ok(self.forget(host)) };
            record = admitted;
        }
        let decided = match Box::pin(self.follow_power(&mut record, &rules, permit)).await? {
            Some(decided) => decided,
            None => self.decide(&mut record, &rules, permit).await?,
        };
        self.circles.forget_if_rested(&record, &rules);
        if decided.outcome.evaluated == Evaluated::Moved {
            self.circles.note_move(&self.context.store, &record).await;
        }
        let mut outcome = self.schedule(&record, &rules, decided).await?;
        if matches!(outcome.evaluated, Evaluated::Stays(_))
            && rules.counters_of_steps_aside().next().is_some()
            && let Some(again) = Box::pin(stuck::run(&self.context, permit, &self.start_grace, host, &rules)).await?
        {
            outcome.evaluated = outcome.evaluated.or_after(Some(again));
            outcome.settled = outcome.settled.with_fixed_timer();
        }
        if let Some(retry) = Box::pin(relock::run(&self.context, host, permit)).await? {
            outcome.evaluated = outcome.evaluated.or_after(Some(retry));
            outcome.settled = outcome.settled.with_fixed_timer();
        }
        Ok(outcome)
    }

    /// Carries out an order that passes the pause, and nothing else.
    pub(super) async fn carry_out_power_order(&self, host: &MachineId, permit: &Permit) -> Result<(), StoreError> {
        let record = upkeep::current_record(&self.context, host).await?;
        let Some(mut record) = record.filter(crate::power::order_passes_restore) else { return Ok(()) };
        let rules = self.context.rules.of(&record);
        Box::pin(self.follow_power(&mut record, &rules, permit)).await.map(drop)
    }

    /// Switches the host's power as it was ordered, or lets it rest while it has to be off. Returns `None` if the rules
    /// decide the host.
    async fn follow_power(
        &self,
        record: &mut HostRecord,
        rules: &RuleSet,
        permit: &Permit,
    ) -> Result<Option<Decided>, StoreError> {
        let context = &self.context;
        for _ in 0..MAX_POWER_STEPS {
            let Some((step, questions)) = power::next_step(context, permit, record, rules).await? else {
                return Ok(None);
            };
            self.last_decisions.remove(&record.host.id);
            let snapshot = &context.snapshot(record);
            self.update_gauges(record, rules, snapshot);
            let Explanation { decision, arms, .. } = &rules.explain(snapshot);
            let evaluation =
                Evaluation { context, permit, rules, record, snapshot, decision, arms, depends_on_bmcs: false };
            let circumstances = interlocking::circumstances(context, &self.start_grace, rules, snapshot);
            let taken = power::take(&evaluation, &circumstances, step).await?;
            if let Taken::Ended(evaluated) = taken {
                let until_overdue = facts::until_overdue(snapshot, rules);
                return Ok(Some(Decided { outcome: evaluated.into(), questions, until_overdue, image_retry: None }));
            }
            let Some(changed) = context.store.cached().await?.current(&record.host.id) else { break };
            *record = changed;
        }
        let outcome = Evaluated::Conflict.into();
        Ok(Some(Decided { outcome, questions: Questions::default(), until_overdue: None, image_retry: None }))
    }

    /// Asks the rules and carries out their decision, unless they would see the same as last time.
    async fn decide(&self, record: &mut HostRecord, rules: &RuleSet, permit: &Permit) -> Result<Decided, StoreError> {
        let (context, host) = (&self.context, &record.host.id.clone());
        let mut questions = self.last_decisions.questions(host);
        let bmc_errors_changed = questions.ask(context, permit, record).await?;
        let mut snapshot = context.snapshot(record);
        let (image_retry, image_hold) = upkeep::order_image_work(context, record, rules, &snapshot).await?;
        let hold = image_hold
            .or_else(|| kept_disks_hold(record, rules, &snapshot))
            .or_else(|| {
                let circumstances = interlocking::circumstances(context, &self.start_grace, rules, &snapshot);
                interlocking::boot_hold(record, rules, &snapshot, &circumstances)
            })
            .or_else(|| hand_over_hold(record, context.store.undeclared_since()));
        let until_overdue = facts::until_overdue(&snapshot, rules);
        self.update_gauges(record, rules, &snapshot);

        if !bmc_errors_changed
            && hold.is_none()
            && let Some(outcome) = self.last_decisions.if_unchanged(host, &snapshot, rules)
        {
            context.counters.count(ReconcileEvent::Unchanged);
            upkeep::archive_journal(context, record, &questions).await?;
            return Ok(Decided { outcome, questions, until_overdue, image_retry });
        }

        let mut explained = self.explain(record, rules, permit, &mut questions, &mut snapshot).await?;
        if let Some(evaluated) = Box::pin(self.await_turn(record, rules, permit, &snapshot, &mut explained)).await? {
            self.last_decisions.remove(host);
            return Ok(Decided { outcome: evaluated.into(), questions, until_overdue, image_retry });
        }
        let hold = hold.or_else(|| questions.hold(context, record));
        let is_passive = is_passive(&explained.decision) && hold.is_none();
        let mut outcome = Outcome::from(self.carry_out(record, rules, permit, &snapshot, &explained, hold).await?);
        if is_passive {
            upkeep::archive_journal(context, record, &questions).await?;
        }
        if is_passive && let (Evaluated::Stays(_), Some(seen)) = (outcome.evaluated, rules.seen(&snapshot)) {
            let now = Timestamp::from_micros(snapshot.now);
            let settled = settled::of(&explained.decision, record, rules, &context.settings.site, now);
            let polls = !questions.is_empty() || !record.work.is_empty() || image_retry.is_some();
            outcome.settled = if polls { settled.with_fixed_timer() } else { settled.or_after(until_overdue) };
            self.last_decisions.insert(host, seen, questions.clone(), outcome);
        } else {
            self.last_decisions.remove(host);
        }
        Ok(Decided { outcome, questions, until_overdue, image_retry })
    }

    /// Lets periodic work wait for its turn. Returns `None` if `explained` is to be carried out now. Whatever else the
    /// rules have to do comes first, and then replaces the periodic work in `explained`.
    async fn await_turn(
        &self,
        record: &HostRecord,
        rules: &RuleSet,
        permit: &Permit,
        snapshot: &Snapshot,
        explained: &mut Explanation,
    ) -> Result<Option<Evaluated>, StoreError> {
        let context = &self.context;
        let work = match PeriodicWork::begun_by(&explained.decision, rules, snapshot) {
            Some(work) if !is_passive(&work.otherwise.decision) => {
                *explained = work.otherwise;
                None
            }
            // A retirement has its own budget, and must not keep a slot while it is held.
            Some(_) if retirement::step_ahead(context, record, rules, &explained.decision).is_some() => None,
            work => work,
        };
        let applicant =
            Applicant { context, slots: &self.update_slots, queries: &self.queries, rules, record, snapshot };
        match self.turns.ask(&applicant, work.as_ref()).await? {
            Turn::Now => Ok(None),
            Turn::Changed => Ok(Some(Evaluated::Conflict)),
            Turn::Later { reason, is_overdue } => {
                let Explanation { decision, arms, .. } = &*explained;
                let evaluation =
                    Evaluation { context, permit, rules, record, snapshot, decision, arms, depends_on_bmcs: false };
                evaluation.put_off(&reason, is_overdue).await.map(Some)
            }
        }
    }

    /// Gives a host that stays a timer for the first thing that can happen to it without an event.
    async fn schedule(&self, record: &HostRecord, rules: &RuleSet, decided: Decided) -> Result<Outcome, StoreError> {
        let Decided { outcome, questions, until_overdue, image_retry } = decided;
        if outcome.evaluated == Evaluated::Gone {
            return Ok(self.forget(&record.host.id));
        }
        // Read again, for the work that the decision has just offered.
        let committed = self.context.store.cached().await?.host(&record.host.id);
        let now = Timestamp::now();
        let until_expiry = committed.as_ref().and_then(|record| upkeep::until_next_expiry(record, now));
        let until_forgotten = committed.and_then(|record| step_memory::until_forgotten(&record, rules, now));
        let polled = questions.poll(outcome.evaluated, rules, questions.failing_for(record, now));
        let evaluated = polled.or_after(until_overdue).or_after(image_retry).or_after(until_expiry);
        Ok(Outcome {
            evaluated: evaluated.or_after(until_forgotten),
            settled: outcome.settled.or_after(until_forgotten),
        })
    }

    /// The rules' decision, once BMCs have been asked for all facts that it reads.
    async fn explain(
        &self,
        record: &mut HostRecord,
        rules: &RuleSet,
        permit: &Permit,
        questions: &mut Questions,
        snapshot: &mut Snapshot,
    ) -> Result<Explanation, StoreError> {
        let mut explained = rules.explain(snapshot);
        // With the BMC's answers, other arms can need facts that were not read yet.
        for _ in 0..MAX_ROUNDS {
            let next = Questions::of(&explained);
            if next == *questions {
                break;
            }
            *questions = next;
            questions.ask(&self.context, permit, record).await?;
            *snapshot = self.context.snapshot(record);
            explained = rules.explain(snapshot);
        }
        self.context.counters.count(ReconcileEvent::Decision);
        Ok(explained)
    }

    /// Carries a decision out, unless an interlock refuses it. A host that would only wait shows `hold`, which is on its
    /// boot, its image's order, its hand-over or the reads of its BMCs.
    async fn carry_out(
        &self,
        record: &HostRecord,
        rules: &RuleSet,
        permit: &Permit,
        snapshot: &Snapshot,
        explained: &Explanation,
        hold: Option<Hold>,
    ) -> Result<Evaluated, StoreError> {
        let (context, Explanation { decision, arms, .. }) = (&self.context, explained);
        if let Some(left) = self.start_grace.defers(decision, rules, Timestamp::from_micros(snapshot.now)) {
            return Ok(Evaluated::Stays(Some(left)));
        }
        let depends_on_bmcs = Questions::are_open(explained);
        let evaluation = Evaluation { context, permit, rules, record, snapshot, decision, arms, depends_on_bmcs };
        // The state's version is in the history and the journal, too.
        let (name, version) = (&record.host.name, record.life.version);
        let span = info_span!("decision", id = %format_args!("{name}/{version}"), rules = %format_args!("{:.12}", rules.hash()));
        let carried_out = async {
            let refusal = match is_passive(decision) {
                true => hold.map(Refusal::Held),
                false => {
                    let waits_in_vain = |hold: &Hold| match hold.interlock() {
                        _ if !matches!(decision, Decision::Wait(_)) => false,
                        Interlock::Machine => true,
                        // No service can take a step's order meanwhile.
                        Interlock::Database => rules.deciding_step(snapshot).is_some(),
                        _ => false,
                    };
                    Box::pin(self.refusal(&evaluation)).await?.or_else(|| hold.filter(waits_in_vain).map(Refusal::Held))
                }
            };
            match refusal {
                Some(refusal) => evaluation.refuse(&refusal).await,
                None => evaluation.carry_out(decision).await,
            }
        };
        carried_out.instrument(span).await
    }

    /// Why the interlocks refuse a decision, if they do.
    async fn refusal(&self, evaluation: &Evaluation<'_>) -> Result<Option<Refusal>, StoreError> {
        let Evaluation { context, permit, rules, record, snapshot, decision, .. } = *evaluation;
        if let Some(hold) = kept_disks_hold(record, rules, snapshot) {
            return Ok(Some(Refusal::Held(hold)));
        }
        let circumstances = interlocking::circumstances(&self.context, &self.start_grace, rules, snapshot);
        let mut intents = interlocking::intents(&context.store, record, rules, decision, Timestamp::now());
        if !intents.iter().any(Intent::needs_request)
            && let Some(hold) = hold_ahead(context, record, rules, decision, &circumstances)
        {
            return Ok(Some(Refusal::Held(hold)));
        }
        if intents.iter().any(|intent| matches!(intent.deed, Deed::Interrupts | Deed::PowersOn))
            && rules.may_interrupt(snapshot, &context.settings.interlocks.exempt_rules)
        {
            intents.iter_mut().for_each(|intent| intent.counts_against_budget = false);
        }
        if let Err(refusal) = interlocking::permit_all(context, permit, record, &intents, &circumstances).await? {
            return Ok(Some(refusal));
        }
        Ok(retirement::admit(context, record, rules, decision).await?.map(Refusal::Held))
    }

    fn update_gauges(&self, record: &HostRecord, rules: &RuleSet, snapshot: &Snapshot) {
        let (counters, host) = (&self.context.counters, &record.host.id);
        counters.observe(host, Observed::of(record, rules, snapshot));
        counters.undeclared(host, rule_packs::undeclared(rules, record).len());
    }

    /// Drops all that is kept about a host that no longer exists.
    fn forget(&self, host: &MachineId) -> Outcome {
        self.last_decisions.remove(host);
        self.update_slots.forget(host);
        self.circles.forget(host);
        self.context.counters.observe(host, None);
        self.context.counters.undeclared(host, 0);
        Evaluated::Gone.into()
    }
}

/// Returns the hold that keeps a host where its lost step stood. A release or a forced deletion erases nothing, and goes on.
fn kept_disks_hold(record: &HostRecord, rules: &RuleSet, snapshot: &Snapshot) -> Option<Hold> {
    if snapshot.instance.deletion_requested || record.request(RequestKind::ForceDelete).is_some() {
        return None;
    }
    Hold::of_lost_step(record, rules, snapshot)
}

/// Whether a decision neither moves the host nor runs an action.
fn is_passive(decision: &Decision) -> bool {
    match decision {
        Decision::Wait(wait) => wait.actions.is_empty() && wait.dpus.iter().all(|step| step.actions.is_empty()),
        Decision::Error(_) => true,
        Decision::Go(_) | Decision::Delete(_) => false,
    }
}
