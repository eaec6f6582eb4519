//! Carries out one decision: runs its actions, then commits it.

use std::{sync::Arc, time::Duration};

use fleet::{HostRecord, LifecycleState};
use rules::{
    Action, ArmResult, ArmTrace, Decision, Delete, DpuStep, FailureChange, Fallback, FaultKind, Go, OnFailure, Purpose,
    RuleSet, Snapshot, Wait,
};
use store::StoreError;
use tracing::{error, info, warn};
use types::Timestamp;

use super::{
    action::ActionRunner,
    commit::{self, Move},
    context::Context,
    counters::ReconcileEvent,
    observe::BmcQuery,
    permits::Permit,
    retirement,
    schedule::Evaluated,
};
use crate::{
    act::{ActionError, Step},
    facts,
    findings::KnownAccounts,
    interlocks::Refusal,
};

/// A waiting host is evaluated again this long after an action.
const AFTER_ACTION: Duration = Duration::from_secs(1);

/// A host that waits for its DPUs after a start is evaluated again this often: a repeated report is no event.
const DPU_POLL: Duration = Duration::from_secs(2);

/// A host whose periodic work waits asks for its turn this often.
const TURN_POLL: Duration = Duration::from_secs(60);

/// Shortest time until a host with a failed action is evaluated again.
const MIN_RETRY_DELAY: Duration = Duration::from_millis(10);

/// How long a BMC may be busy or away before an arm's `or_go` applies. A restart of a BMC takes up to five minutes.
const BMC_GRACE_PERIOD: Duration = Duration::from_secs(10 * 60);

/// One decision, and what it was based on.
pub(super) struct Evaluation<'a> {
    pub(super) context: &'a Context,
    pub(super) permit: &'a Permit,
    pub(super) rules: &'a RuleSet,
    pub(super) record: &'a HostRecord,
    pub(super) snapshot: &'a Snapshot,
    /// As the rules made it, whatever becomes of its actions.
    pub(super) decision: &'a Decision,
    /// The arms that were tried, in order.
    pub(super) arms: &'a [ArmTrace],
    /// The decision depends on something that BMCs have not reported yet, or report as not so.
    pub(super) depends_on_bmcs: bool,
}

/// Result of running a decision's actions.
enum RunResult {
    /// All actions are done: the decision can be committed.
    Done,
    /// An action failed, and its arm keeps the host where it is.
    Failed(ActionError),
    /// A service has yet to do an action for the host: the actions after it wait.
    HostAwaits(ActionError),
    /// The same for DPUs: those stay, and the others continue.
    DpusAwait { awaited: ActionError, waiting: Vec<WaitingDpu> },
    /// Actions failed, and their arms name the state to go to.
    FallsBack { fallbacks: Vec<Fallback>, why: String, waiting: Vec<WaitingDpu> },
}

/// A DPU that waits for a service's action.
struct WaitingDpu {
    id: String,
    /// The work was offered to services just now.
    began: bool,
}

impl Evaluation<'_> {
    pub(super) async fn carry_out(&self, decision: &Decision) -> Result<Evaluated, StoreError> {
        match decision {
            Decision::Go(go) => self.go(go).await,
            Decision::Wait(wait) => self.wait(wait).await,
            Decision::Delete(delete) => self.delete(delete).await,
            Decision::Error(fault) => {
                let gate = fault.gate.as_deref().unwrap_or_default();
                let is_closed_gate = !gate.is_empty() && fault.kind == FaultKind::Declared;
                let reason = self.with_bmc_messages(&fault.reason);
                self.stay_with_error(&reason, gate, is_closed_gate, seconds(fault.recheck_after)).await
            }
        }
    }

    /// Keeps the host where it is, and stores why, instead of carrying the decision out.
    pub(super) async fn refuse(&self, refusal: &Refusal) -> Result<Evaluated, StoreError> {
        match refusal {
            Refusal::Held(hold) => {
                let recheck = Some(self.context.settings.sweep);
                self.stay_with_error(&hold.describe(self.record), &hold.gate(), false, recheck).await
            }
            Refusal::AwaitsDpus => {
                let reason = "Waiting for the primary DPU to confirm what the controller knows of the host";
                self.context.counters.count(ReconcileEvent::Wait);
                self.store(commit::staying(&self.record.life, reason, Timestamp::now())).await?;
                Ok(Evaluated::Stays(Some(DPU_POLL)))
            }
        }
    }

    /// Keeps a host whose periodic work has to wait where it is. Overdue work is an error, so that operators see it.
    pub(super) async fn put_off(&self, reason: &str, is_overdue: bool) -> Result<Evaluated, StoreError> {
        let gate = fleet::Outcome::PERIODIC_WORK_GATE;
        if is_overdue {
            return self.stay_with_error(reason, gate, false, Some(TURN_POLL)).await;
        }
        self.stay_at(gate, reason, Some(TURN_POLL)).await
    }

    /// Keeps the host at a gate of the controller's own.
    pub(super) async fn stay_at(
        &self,
        gate: &str,
        reason: &str,
        recheck: Option<Duration>,
    ) -> Result<Evaluated, StoreError> {
        self.context.counters.count(ReconcileEvent::Wait);
        self.store(commit::staying_at(&self.record.life, reason, gate, Timestamp::now())).await?;
        Ok(Evaluated::Stays(recheck))
    }

    /// Runs an action that the controller itself has chosen. Returns `None` if it is done.
    pub(super) async fn run_or_stay_at(
        &self,
        gate: &str,
        action: &Action,
        reason: &str,
    ) -> Result<Option<Evaluated>, StoreError> {
        let Err(failure) = self.run(action, &Step::host(None)).await else { return Ok(None) };
        self.stay_with_error(&format!("{reason}: {failure}"), gate, false, self.retry_delay(&failure)).await.map(Some)
    }

    async fn go(&self, go: &Go) -> Result<Evaluated, StoreError> {
        match self.run_all(Step::host(Some(&go.to)), &go.actions, &go.dpus).await {
            RunResult::Done => self.commit(go, self.with_bmc_messages(&self.taken_arm(go)).to_string()).await,
            RunResult::HostAwaits(awaited) => self.wait_for_service(&awaited).await,
            RunResult::DpusAwait { awaited, waiting } => {
                let rest = Go { dpus: others(&go.dpus, &waiting), ..go.clone() };
                if rest.dpus.iter().all(|step| step.to.is_none()) {
                    return self.wait_for_service(&awaited).await;
                }
                let go = self.rules.fall_back(self.snapshot, &Decision::Go(rest), &[]);
                self.commit(&go, self.with_bmc_messages(&self.taken_arm(&go)).to_string()).await
            }
            RunResult::Failed(failure) => self.stay_with_failure(&failure).await,
            RunResult::FallsBack { fallbacks, why, waiting } => {
                let rest = Go { dpus: others(&go.dpus, &waiting), ..go.clone() };
                self.fall_back(&Decision::Go(rest), &fallbacks, why).await
            }
        }
    }

    async fn wait(&self, wait: &Wait) -> Result<Evaluated, StoreError> {
        let (mut wait, mut has_offered) = (wait.clone(), false);
        // An arm that waits for a service keeps its own reason. Its counters change once, when the work is offered.
        match self.run_all(Step::host(None), &wait.actions, &wait.dpus).await {
            RunResult::Done => {}
            RunResult::HostAwaits(awaited) => {
                wait.actions.clear();
                has_offered = awaited.began();
                wait.counters = wait.counters.filter(|_| awaited.began());
            }
            RunResult::DpusAwait { waiting, .. } => {
                wait.dpus = others(&wait.dpus, &waiting);
                has_offered = waiting.iter().any(|dpu| dpu.began);
            }
            RunResult::Failed(failure) => return self.stay_with_failure(&failure).await,
            RunResult::FallsBack { fallbacks, why, waiting } => {
                wait.dpus = others(&wait.dpus, &waiting);
                return self.fall_back(&Decision::Wait(wait), &fallbacks, why).await;
            }
        }
        self.context.counters.count(ReconcileEvent::Wait);
        let actions = all_actions(&wait.actions, &wait.dpus);
        if let Err(failure) = commit::change_rows(&self.context.store, self.record, &actions).await {
            return self.not_committed(failure).await;
        }
        wait.reason = self.with_bmc_messages(&wait.reason);
        match commit::waiting(&self.record.life, &wait, Timestamp::now()) {
            None if !actions.is_empty() => self.log(|| facts::compact(self.snapshot)),
            next => self.store(next).await?,
        }
        let recheck = seconds(wait.recheck_after);
        // An action can change the next decision. The pause of a second keeps rules that repeat one from spinning.
        let acted = recheck.unwrap_or(AFTER_ACTION).min(AFTER_ACTION);
        Ok(Evaluated::Stays(if actions.is_empty() && !has_offered { recheck } else { Some(acted) }))
    }

    /// Carries out a wait beside the host's own decision, whose outcome stays. Returns when to decide again.
    pub(super) async fn wait_aside(&self, wait: &Wait) -> Result<Option<Duration>, StoreError> {
        let recheck = seconds(wait.recheck_after);
        match self.run_all(Step::host(None), &wait.actions, &[]).await {
            RunResult::Done => {}
            RunResult::HostAwaits(awaited) if awaited.began() => {}
            RunResult::Failed(failure) => return Ok(self.retry_delay(&failure)),
            RunResult::HostAwaits(_) | RunResult::DpusAwait { .. } | RunResult::FallsBack { .. } => return Ok(recheck),
        }
        if let Err(failure) =
            commit::change_rows(&self.context.store, self.record, &all_actions(&wait.actions, &[])).await
        {
            return Ok(self.retry_delay(&failure));
        }
        let counted = wait.counters.clone().map(|counters| LifecycleState { counters, ..self.record.life.clone() });
        self.store(counted).await?;
        Ok(if wait.actions.is_empty() { recheck } else { Some(AFTER_ACTION) })
    }

    async fn delete(&self, delete: &Delete) -> Result<Evaluated, StoreError> {
        for action in &delete.actions {
            if let Err(failure) = self.run(action, &Step::host(None)).await {
                if let ActionError::Awaited { .. } | ActionError::AwaitedDhcp = failure {
                    return self.wait_for_service(&failure).await;
                }
                match &action.on_failure {
                    OnFailure::Ignore => self.ignored(action, &failure),
                    OnFailure::Stay | OnFailure::Go(_) => return self.stay_with_failure(&failure).await,
                }
            }
        }
        let mut tx = self.context.store.write().await?;
        if tx.life(&self.record.host.id).await?.version != self.record.life.version
            || self.context.rules.replaced_since(self.record, self.rules.hash())
        {
            return Ok(Evaluated::Conflict);
        }
        if KnownAccounts::has_changes(self.record) {
            tx.distrust_bmc_accounts(&self.record.host.id, Timestamp::now()).await?;
        }
        tx.forget_host(&self.record.host.id).await?;
        tx.commit().await?;
        self.log(|| facts::compact(self.snapshot));
        info!(host = %self.record.host.name, "host deleted");
        Ok(Evaluated::Gone)
    }

    async fn fall_back(
        &self,
        decision: &Decision,
        fallbacks: &[Fallback],
        why: String,
    ) -> Result<Evaluated, StoreError> {
        let go = self.rules.fall_back(self.snapshot, decision, fallbacks);
        if let Some(hold) =
            Box::pin(retirement::admit(self.context, self.record, self.rules, &Decision::Go(go.clone()))).await?
        {
            return self.refuse(&Refusal::Held(hold)).await;
        }
        self.commit(&go, why).await
    }

    pub(super) async fn commit(&self, go: &Go, reason: String) -> Result<Evaluated, StoreError> {
        let movement = Move {
            record: self.record,
            go,
            reason,
            pack_hash: self.rules.hash(),
            active: &self.context.rules,
            snapshot: facts::compact(self.snapshot),
            wipes_new_hosts: self.snapshot.site.boot_service,
            enters_free_state: self.rules.is_for(Purpose::Free, &go.to),
        };
        match movement.commit(&self.context.store, &all_actions(&go.actions, &go.dpus)).await {
            Ok(()) => {
                self.log(|| movement.snapshot);
                self.context.counters.count(ReconcileEvent::Transition);
                self.context.counters.count_move(self.record, self.rules, &go.to);
                info!(host = %self.record.host.name, from = %self.record.life.state, to = %go.to, "host moved");
                Ok(Evaluated::Moved)
            }
            Err(failure) => self.not_committed(failure).await,
        }
    }

    /// Runs the actions of the host and then those of its DPUs. A DPU that falls back to another state does not stop
    /// the others.
    async fn run_all(&self, host_step: Step, host: &[Action], dpus: &[DpuStep]) -> RunResult {
        let mut fallbacks = Vec::new();
        let mut failures = Vec::new();
        let (mut awaited, mut waiting) = (None, Vec::new());
        let of_host = std::iter::once((None, host_step, host));
        let of_dpus = dpus.iter().map(|step| (Some(&step.dpu), Step::dpu(step.to.as_ref()), step.actions.as_slice()));
        'all: for (dpu, step, actions) in of_host.chain(of_dpus) {
            for action in actions {
                let Err(failure) = self.run(action, &step).await else { continue };
                if let ActionError::Awaited { .. } | ActionError::AwaitedDhcp = failure {
                    let Some(dpu) = dpu else { return RunResult::HostAwaits(failure) };
                    waiting.push(WaitingDpu { id: dpu.clone(), began: failure.began() });
                    awaited = Some(failure);
                    break;
                }
                match &action.on_failure {
                    OnFailure::Ignore => self.ignored(action, &failure),
                    OnFailure::Stay => return RunResult::Failed(failure),
                    OnFailure::Go(_) if failure.may_pass() && self.tried_for(action) < BMC_GRACE_PERIOD => {
                        return RunResult::Failed(failure);
                    }
                    OnFailure::Go(to) => {
                        fallbacks.push(Fallback { dpu: dpu.cloned(), to: to.clone() });
                        failures.push(format!("{} failed: {}", action.name, failure.cause()));
                        if dpu.is_none() || !self.rules.is_dpu_state(to) {
                            break 'all;
                        }
                        break;
                    }
                }
            }
        }
        match (fallbacks.is_empty(), awaited) {
            (false, _) => RunResult::FallsBack { fallbacks, why: failures.join("; "), waiting },
            (true, Some(awaited)) => RunResult::DpusAwait { awaited, waiting },
            (true, None) => RunResult::Done,
        }
    }

    async fn run(&self, action: &Action, step: &Step) -> Result<(), ActionError> {
        ActionRunner { context: self.context, permit: self.permit, record: self.record }.run(action, step).await
    }

    /// Time since the first try of an action in the host's state.
    fn tried_for(&self, action: &Action) -> Duration {
        let lines = self.record.actions.iter().filter(|line| line.state_version == self.record.life.version);
        let first = lines.filter(|line| *line.name == *action.name).map(|line| line.intended_at).min();
        first.map_or(Duration::ZERO, |first| Timestamp::now().since(first))
    }

    async fn not_committed(&self, failure: ActionError) -> Result<Evaluated, StoreError> {
        match failure {
            ActionError::Store(StoreError::Conflict { .. }) => {
                self.context.counters.count(ReconcileEvent::Conflict);
                Ok(Evaluated::Conflict)
            }
            ActionError::Store(error) if error.retryable() => Err(error),
            failure => self.stay_with_failure(&failure).await,
        }
    }

    fn ignored(&self, action: &Action, failure: &ActionError) {
        let host = &self.record.host.name;
        warn!(%host, action = %action.name, error = %failure.cause(), "action failed, ignored as the rules say");
    }

    /// The host stays until a service reports; the report marks the host for evaluation.
    async fn wait_for_service(&self, awaited: &ActionError) -> Result<Evaluated, StoreError> {
        self.context.counters.count(ReconcileEvent::Wait);
        let next = commit::staying(&self.record.life, &awaited.to_string(), Timestamp::now());
        self.store(next).await?;
        Ok(Evaluated::Stays(None))
    }

    async fn stay_with_failure(&self, failure: &ActionError) -> Result<Evaluated, StoreError> {
        self.stay_with_error(&failure.to_string(), "", false, self.retry_delay(failure)).await
    }

    fn retry_delay(&self, failure: &ActionError) -> Option<Duration> {
        let delay = failure.next_try().map(|next| next.since(Timestamp::now()).max(MIN_RETRY_DELAY));
        // On a large site, the sweep itself comes by rarely.
        delay.or(Some(self.context.settings.sweep))
    }

    async fn stay_with_error(
        &self,
        reason: &str,
        gate: &str,
        is_closed_gate: bool,
        recheck: Option<Duration>,
    ) -> Result<Evaluated, StoreError> {
        self.context.counters.count(ReconcileEvent::Error);
        let next = commit::failing(&self.record.life, reason, gate, Timestamp::now());
        let (host, state) = (&self.record.host.name, &self.record.life.state);
        match next {
            // This is part of every release, while the DPUs settle. The state's time limit shows a gate that stays closed.
            Some(_) if is_closed_gate => info!(%host, %state, gate, reason, "host stays at a closed gate"),
            Some(_) => error!(%host, %state, reason, "host stays with an error"),
            None => {}
        }
        self.store(next).await?;
        Ok(Evaluated::Stays(recheck))
    }

    /// Stores what changed for a host that stays. If it was moved meanwhile, the next evaluation stores its state.
    async fn store(&self, next: Option<LifecycleState>) -> Result<(), StoreError> {
        let Some(mut next) = next else { return Ok(()) };
        let mut tx = self.context.store.write_batched().await?;
        commit::apply_resets(&mut tx, self.record, &mut next.counters).await?;
        tx.store_stay(&self.record.host.id, &next).await?;
        match tx.commit().await {
            Err(StoreError::Conflict { .. }) => Ok(()),
            other => other.inspect(|()| self.log(|| facts::compact(self.snapshot))),
        }
    }

    /// Records a decision that has changed something, for replays.
    fn log(&self, snapshot: impl FnOnce() -> String) {
        if let Some(log) = &self.context.settings.decisions {
            let at = Timestamp::from_micros(self.snapshot.now);
            log.add(&self.record.host.name, at, self.rules.hash(), self.decision, self.arms, snapshot);
        }
    }

    fn with_bmc_messages(&self, reason: &str) -> Arc<str> {
        let reason = facts::with_bmc_messages(self.record, reason, self.depends_on_bmcs);
        facts::with_hardware_faults(self.record, self.rules, self.snapshot, reason)
    }

    /// The arm that decided, with its position in the pack and the facts from BMCs that it read; for a failure, all facts that it read.
    fn taken_arm(&self, go: &Go) -> String {
        let Some(taken) = self.arms.iter().rev().find(|arm| arm.result == ArmResult::Taken) else {
            return String::new();
        };
        let cause = match &go.failure {
            FailureChange::Set { cause, .. } => format!(", {cause}"),
            FailureChange::Keep | FailureChange::Clear => String::new(),
        };
        let relevant = taken.facts.iter().filter(|fact| !cause.is_empty() || BmcQuery::is_told_by_bmcs(&fact.name));
        let facts = relevant.map(|fact| {
            let of = fact.dpu.as_ref().map(|dpu| format!(" of {dpu}")).unwrap_or_default();
            format!("{}{of} = {}", fact.name, fact.value)
        });
        let facts = facts.collect::<Vec<_>>().join(", ");
        let colon = if facts.is_empty() { "" } else { ": " };
        format!("{}: {}{cause}{colon}{facts}", taken.at, taken.arm)
    }
}

/// The steps of all DPUs, without moves and actions for those that wait for a service.
fn others(steps: &[DpuStep], waiting: &[WaitingDpu]) -> Vec<DpuStep> {
    let rest = |step: &DpuStep| match waiting.iter().find(|dpu| dpu.id == step.dpu) {
        None => step.clone(),
        Some(dpu) => DpuStep {
            counters: step.counters.clone().filter(|_| dpu.began && step.to.is_none()),
            to: None,
            actions: Vec::new(),
            notes: None,
            ..step.clone()
        },
    };
    steps.iter().map(rest).collect()
}

fn all_actions<'a>(host: &'a [Action], dpus: &'a [DpuStep]) -> Vec<&'a Action> {
    host.iter().chain(dpus.iter().flat_map(|step| &step.actions)).collect()
}

pub(super) fn seconds(recheck: Option<i64>) -> Option<Duration> {
    // At least a second, so that a time guard that is just about due does not spin.
    recheck.map(|seconds| Duration::from_secs(u64::try_from(seconds).unwrap_or_default().max(1)))
}
