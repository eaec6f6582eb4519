//! Runs a site's steps at the place `when_stuck`.
//!
//! **Invariant.** These steps hold nothing up. The host's own decision is carried out first, and they change neither its
//! state, nor its reason, nor its time limit.
//!
//! **Steps.**
//!
//! 1. A host is stuck if it is over its time limit, or if its error has lasted for the rules' `stuck_error_wait`.
//! 2. The rules then decide once more, with the fact `host.stuck_reason`. Only a decision of such a step is carried out.
//! 3. The steps begin anew when the host has moved, or has been well in between.

use std::time::Duration;

use fleet::{HostRecord, OutcomeKind};
use proto::MachineId;
use rules::{Decision, Explanation, RuleSet, Snapshot, StateKind};
use store::StoreError;
use tracing::warn;
use types::Timestamp;

use super::{
    context::Context, evaluation::Evaluation, interlocking, observe::Questions, permits::Permit,
    start_grace::StartGrace,
};
use crate::{
    act, facts,
    findings::ERROR_SINCE,
    interlocks::Refusal,
    power::{self, Owner},
};

/// The rules' timeout after which an error counts as lasting.
const ERROR_WAIT: &str = "stuck_error_wait";

/// Runs the steps of a host that stays in its state. Returns when they have to be asked again.
pub(super) async fn run(
    context: &Context,
    permit: &Permit,
    start_grace: &StartGrace,
    host: &MachineId,
    rules: &RuleSet,
) -> Result<Option<Duration>, StoreError> {
    // The host's own decision has just changed its record.
    let Some(mut record) = context.store.cached().await?.current(host) else { return Ok(None) };
    let error_age = note_error(context, &record).await?;
    let is_overdue = facts::is_overdue(&context.snapshot(&record), rules);
    if error_age.is_none() && !is_overdue {
        forget_progress(context, &record, rules).await?;
        return Ok(None);
    }
    if is_left_alone(&record, rules) {
        return Ok(None);
    }
    let error_wait = Duration::from_secs(rules.timeout(ERROR_WAIT).unwrap_or_default().unsigned_abs());
    let until_lasting = error_wait.saturating_sub(error_age.unwrap_or_default());
    if !is_overdue && !until_lasting.is_zero() {
        return Ok(Some(until_lasting));
    }

    let unasked = stuck_snapshot(context, &record);
    if !rules.is_decided_aside(&unasked) {
        return Ok(None);
    }
    Questions::of(&rules.explain(&unasked)).ask(context, permit, &mut record).await?;
    let record = &record;
    let snapshot = &stuck_snapshot(context, record);
    let Explanation { decision, arms, .. } = &rules.explain(snapshot);
    let Decision::Wait(wait) = decision else { return Ok(None) };
    if !rules.is_decided_aside(snapshot) {
        return Ok(None);
    }
    let circumstances = interlocking::circumstances(context, start_grace, rules, snapshot);
    let intents = interlocking::intents(&context.store, record, rules, decision, Timestamp::now());
    if let Err(refusal) = interlocking::permit_all(context, permit, record, &intents, &circumstances).await? {
        // The host's own reason has to stay, so only the log can say this.
        if let Refusal::Held(hold) = refusal {
            warn!(host = %record.host.name, why = hold.describe(record), "a step at `when_stuck` cannot act");
        }
        return Ok(Some(context.settings.sweep));
    }
    let evaluation = Evaluation { context, permit, rules, record, snapshot, decision, arms, depends_on_bmcs: false };
    evaluation.wait_aside(wait).await
}

fn stuck_snapshot(context: &Context, record: &HostRecord) -> Snapshot {
    let mut snapshot = context.snapshot(record);
    let reason = &record.life.outcome.reason;
    snapshot.host.stuck_reason =
        if reason.is_empty() { "It is over its time limit".to_owned() } else { reason.clone() };
    snapshot
}

/// A failed host has the place `on_failure`, and one that an operator has turned off is not stuck. A restart of the BMC
/// could damage a host whose firmware is being written.
fn is_left_alone(record: &HostRecord, rules: &RuleSet) -> bool {
    rules.state_kind(&record.life.state) == Some(StateKind::WaitsForOperator)
        || Owner::Operator.wants_off(record)
        || power::is_flashing(record, rules)
        || power::is_without_bmc(record, rules)
}

/// Returns for how long the host has had an error. The outcome's own time does not say that, since its words change with
/// each try.
async fn note_error(context: &Context, record: &HostRecord) -> Result<Option<Duration>, StoreError> {
    let now = Timestamp::now();
    let version = record.life.version.number();
    let has_error = record.life.outcome.kind == OutcomeKind::Error;
    match ERROR_SINCE.of(record) {
        Some(noted) if has_error && noted.value == version => return Ok(Some(now.since(noted.at))),
        None if !has_error => return Ok(None),
        _ => {}
    }
    let mut tx = context.store.write().await?;
    if has_error {
        tx.put_finding(&record.host.id, &ERROR_SINCE.finding(&version, now)).await?;
    } else {
        tx.remove_finding(&record.host.id, ERROR_SINCE.id()).await?;
    }
    tx.commit().await?;
    Ok(has_error.then_some(Duration::ZERO))
}

/// Withdraws the steps' open orders, and lets the steps run again if the host gets stuck once more in the same state.
async fn forget_progress(context: &Context, record: &HostRecord, rules: &RuleSet) -> Result<(), StoreError> {
    if !rules.counters_of_steps_aside().any(|counter| record.life.counters.contains_key(counter)) {
        return Ok(());
    }
    let statuses = rules.step_statuses(&context.snapshot(record));
    let mut tx = context.store.write().await?;
    let current = tx.host_record(&record.host.id).await?;
    for order in statuses.iter().filter(|step| step.is_aside).filter_map(|step| step.order) {
        if current.work.iter().any(|open| open.line.name == order) {
            act::withdraw_work(&mut tx, &current, order, "the host is no longer stuck", Timestamp::now()).await?;
        }
    }
    let mut life = current.life;
    for counter in rules.counters_of_steps_aside() {
        life.counters.remove(counter);
    }
    tx.store_stay(&record.host.id, &life).await?;
    tx.commit().await
}
