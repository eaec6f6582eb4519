//! Asks the interlocks about a decision, and stores what they need: tenancies, and the count of interruptions.
//!
//! **Invariant.** No action of a decision runs before all of them are permitted, and an unrequested interruption is
//! counted in the database before it happens.
//!
//! **The failure that this prevents.** A decision that was stopped halfway could leave a tenant's host powered off. An
//! interruption that was counted afterwards would be lost in a crash, and parallel evaluations could overdraw the budget.
//!
//! **Steps** in one evaluation of a host:
//!
//! 1. [`hold_if_unreadable`] ends the evaluation of a host with an unreadable finding.
//! 2. [`return_to_tenant`] carries out `sitectl interlock return`.
//! 3. [`update_findings`] stores the tenancy, before the rules can move the host.
//! 4. The rules decide, and [`intents`] lists what the decision would do.
//! 5. [`permit_all`] checks the intents, reads the BMCs whose identity is due, checks again, and counts an interruption.

use fleet::{FindingId, HostRecord, Outcome, OutcomeKind, RequestKind, Transition};
use proto::MachineId;
use rules::{Action, Decision, Deeds, DpuStep, RuleSet, Snapshot, StatePath};
use store::{Author, Store, StoreError};
use tracing::{error, warn};
use types::Timestamp;

use super::{
    commit, context::Context, counters::ReconcileEvent, permits::Permit, schedule::Evaluated, start_grace::StartGrace,
};
use crate::{
    act::{self, Journal, Kind, PriorRun, Step},
    bmc_identity,
    interlocks::{
        Cause, Circumstances, Hold, Intent, Interlock, Permitted, RETURN, Refusal, Tenancy, check, is_doubt_settled,
        lost_hand_over, tenant_hold, tenant_system,
    },
    status::lasting_counters::lasting_counters,
};

/// Returns what the interlocks need to know beside a host's record.
pub(super) fn circumstances<'a>(
    context: &Context,
    start_grace: &StartGrace,
    rules: &'a RuleSet,
    snapshot: &'a Snapshot,
) -> Circumstances<'a> {
    let wait = context.settings.interlocks.dpu_wait();
    Circumstances::for_host(&context.store, rules, snapshot).with_start(start_grace.began(), wait)
}

/// Returns what a decision would do. Actions that are done, or that a service is doing, are left out.
pub(super) fn intents(
    store: &Store,
    record: &HostRecord,
    rules: &RuleSet,
    decision: &Decision,
    now: Timestamp,
) -> Vec<Intent> {
    let intent = |deeds: &Deeds<'_>, action: &Action, step: &Step| {
        let spec = act::spec(&action.name)?;
        let is_begun = match Journal::new(store, record, spec, action, step).prior_run(now) {
            PriorRun::Done => spec.rows().is_none(),
            PriorRun::Unclear { .. } => spec.kind == Kind::Service,
            PriorRun::Due(_) | PriorRun::Resting { .. } => false,
        };
        if is_begun {
            return None;
        }
        Some(Intent::action(record, deeds, spec, action, step, now))
    };
    let of_step = |step: Step, to: Option<&StatePath>, actions: &[Action]| {
        let deeds = Deeds::new(rules, &record.life.state, to, actions);
        let mut intents = Vec::new();
        for action in actions {
            let Some(intent) = intent(&deeds, action, &step) else { continue };
            if deeds.decommissions_by(action) {
                intents.push(Intent::decommissioning_by(&intent));
            }
            intents.push(intent);
        }
        intents.extend(deeds.of_moves().into_iter().map(|(deed, _)| Intent::movement(deed)));
        intents
    };
    let intents_of = |to: Option<&StatePath>, actions: &[Action], dpus: &[DpuStep]| {
        let mut intents = of_step(Step::host(to), to, actions);
        for dpu in dpus {
            intents.extend(of_step(Step::dpu(dpu.to.as_ref()), dpu.to.as_ref(), &dpu.actions));
        }
        intents
    };
    match decision {
        Decision::Go(go) => intents_of(Some(&go.to), &go.actions, &go.dpus),
        Decision::Wait(wait) => intents_of(None, &wait.actions, &wait.dpus),
        Decision::Delete(delete) => {
            let mut intents = intents_of(None, &delete.actions, &[]);
            intents.push(Intent::deletion());
            intents
        }
        Decision::Error(_) => Vec::new(),
    }
}

/// Permits all of a decision or nothing of it. It reads BMCs that may be another machine's, and counts an
/// interruption that nobody has requested.
pub(super) async fn permit_all(
    context: &Context,
    permit: &Permit,
    record: &HostRecord,
    intents: &[Intent],
    circumstances: &Circumstances<'_>,
) -> Result<Result<(), Refusal>, StoreError> {
    let mut verdict = check_all(record, intents, circumstances);
    let may_read_bmcs = match &verdict {
        Ok(_) => true,
        Err(Refusal::Held(hold)) => hold.interlock() == Interlock::Machine,
        Err(Refusal::AwaitsDpus) => false,
    };
    let mut bmcs: Vec<MachineId> = intents.iter().flat_map(|intent| intent.bmcs.iter().cloned()).collect();
    bmcs.sort();
    bmcs.dedup();
    if may_read_bmcs && !bmcs.is_empty() && bmc_identity::is_due(record, &bmcs, Timestamp::now()) {
        let verify = bmc_identity::verify(&context.store, context.bmc.as_ref(), record, &bmcs);
        permit.release_while(Box::pin(verify)).await?;
        // The actions go to the BMCs of `record`, whatever addresses the site has by now.
        let Some(verified) = context.store.cached().await?.host(&record.host.id) else {
            return Ok(Err(Refusal::AwaitsDpus));
        };
        let findings = verified.findings.clone();
        let dpu_numbers = verified.dpu_numbers.clone();
        verdict = check_all(&HostRecord { findings, dpu_numbers, ..record.clone() }, intents, circumstances);
    }
    match verdict {
        Ok(Some(action)) => count_interruption(context, record, action).await,
        Ok(None) => Ok(Ok(())),
        Err(refusal) => Ok(Err(refusal)),
    }
}

/// Checks every intent. Returns the first refusal, or else the first action that must be counted against the budget.
fn check_all(
    record: &HostRecord,
    intents: &[Intent],
    circumstances: &Circumstances<'_>,
) -> Result<Option<&'static str>, Refusal> {
    let mut to_count = None;
    for intent in intents {
        let permitted = check(record, intent, circumstances)?;
        if permitted == Permitted::IfCounted && to_count.is_none() {
            to_count = Some(intent.name);
        }
    }
    Ok(to_count)
}

/// Counts an interruption before it happens. If the budget is used up, this stops all unrequested interruptions instead.
/// The count is read under the database's writer, so two hosts cannot both get the last one.
async fn count_interruption(
    context: &Context,
    record: &HostRecord,
    action: &'static str,
) -> Result<Result<(), Refusal>, StoreError> {
    let settings = &context.settings.interlocks;
    let host = &record.host.name;
    let mut tx = context.store.write().await?;
    let before = tx.interruptions().await?;
    let count = before.asked_for(record, settings.max_interruptions, settings.window(), Timestamp::now());
    let is_stopped = count.stopped_at.is_some();
    let stops_now = is_stopped && before.stopped_at.is_none();
    if stops_now {
        tx.set_author(Some(&Author::controller("the rules have used up their budget")));
        tx.describe(format!("stopped interruptions of tenants that nobody has requested, before {action} on {host}"));
    } else if !is_stopped {
        tx.set_author(Some(&Author::controller("the rules' budget allows it")));
        tx.describe(format!("interrupted the tenant of {host} with {action}, which nobody has requested"));
    }
    tx.put_interruptions(&count).await?;
    tx.commit().await?;
    if stops_now {
        error!(%host, action, "the rules have interrupted too many tenants unasked: see `sitectl interlock list`");
    } else if !is_stopped {
        let used = count.allowed.len();
        let budget = settings.max_interruptions;
        warn!(%host, action, used, budget, "the rules interrupt a tenant without anybody's request");
    }
    context.store.remember_interruptions(count);
    Ok(if is_stopped { Err(Refusal::Held(Hold { action, cause: Cause::BudgetUsedUp })) } else { Ok(()) })
}

/// Returns the hold on what a host with a tenant's data would boot, so that operators see it before the host restarts.
pub(super) fn boot_hold(
    record: &HostRecord,
    rules: &RuleSet,
    snapshot: &Snapshot,
    circumstances: &Circumstances<'_>,
) -> Option<Hold> {
    if (record.instance.is_none() && !snapshot.host.cleaning_due) || !snapshot.site.boot_service {
        return None;
    }
    let intent = Intent::boot(rules.boots(snapshot)?.target);
    tenant_hold(record, &intent, circumstances)
}

/// Returns the value to store of whether the instance has been ready, if that changes. An instance that was handed over
/// under an earlier release gets none, since nobody knows when it was first ready.
fn new_readiness(context: &Context, record: &HostRecord, rules: &RuleSet, has_new_tenancy: bool) -> Option<bool> {
    let is_ready = || rules.tenant_sees(&context.snapshot(record)).0 == rules::TenantState::Ready;
    match fleet::WAS_READY.of(record) {
        Some(found) if !found.value && is_ready() => Some(true),
        None if has_new_tenancy && Tenancy::for_host(record) == Ok(None) => Some(is_ready()),
        _ => None,
    }
}

/// Stores what has changed of the host's tenancy, and ends a doubt that its DPUs have settled. True if it has written.
pub(super) async fn update_findings(
    context: &Context,
    record: &HostRecord,
    rules: &RuleSet,
) -> Result<bool, StoreError> {
    let tenancy = Tenancy::due(record, rules, || context.snapshot(record));
    let is_settled = is_doubt_settled(record);
    let has_started = tenant_system::may_have_started(record, rules, || context.snapshot(record));
    let was_ready = new_readiness(context, record, rules, tenancy.is_some());
    if tenancy.is_none() && !is_settled && !has_started && was_ready.is_none() {
        return Ok(false);
    }
    let mut tx = context.store.write().await?;
    if let Some(was_ready) = was_ready {
        tx.put_finding(&record.host.id, &fleet::WAS_READY.finding(&was_ready, Timestamp::now())).await?;
    }
    if let Some(tenancy) = tenancy {
        tx.put_finding(&record.host.id, &tenancy.finding(Timestamp::now())).await?;
    }
    if has_started && tx.note_tenant_system(&record.host.id, Timestamp::now()).await? {
        tx.set_author(Some(&Author::controller("it may boot a tenant's disk on the admin network")));
        tx.describe("quarantined the host");
    }
    if is_settled {
        tx.remove_finding(&record.host.id, FindingId::VOUCHED).await?;
    }
    tx.commit().await?;
    Ok(true)
}

/// Stores the hold on a host with an unreadable finding, and returns true if the rules must not decide the host: their
/// facts would be wrong. They still decide a forced deletion, and [`check`] then holds everything else.
pub(super) async fn hold_if_unreadable(context: &Context, record: &HostRecord) -> Result<bool, StoreError> {
    if record.request(RequestKind::ForceDelete).is_some() {
        return Ok(false);
    }
    let Some(hold) = Hold::for_unreadable_finding(record) else { return Ok(false) };
    context.counters.count(ReconcileEvent::Error);
    let reason = hold.describe(record);
    if let Some(mut held) = commit::failing(&record.life, &reason, &hold.gate(), Timestamp::now()) {
        error!(host = %record.host.name, state = %record.life.state, reason, "host stays with an error");
        let mut tx = context.store.write().await?;
        commit::apply_resets(&mut tx, record, &mut held.counters).await?;
        tx.store_stay(&record.host.id, &held).await?;
        tx.commit().await?;
    }
    Ok(true)
}

/// Moves the host back to the state in which its tenant had it, if an operator has asked for that. A released host whose
/// hand-over a restore has lost goes there too, so that it is released like any host that was used.
pub(super) async fn return_to_tenant(
    context: &Context,
    record: &HostRecord,
    rules: &RuleSet,
) -> Result<Option<Evaluated>, StoreError> {
    let host = &record.host.id;
    let state_version = record.life.version;
    if RETURN.of(record).is_none() && !lost_hand_over::is_released(record) {
        return Ok(None);
    }
    let now = Timestamp::now().max(Timestamp::from_micros(state_version.micros().saturating_add(1)));
    let mut tx = context.store.write().await?;
    tx.remove_finding(host, FindingId::RETURN).await?;
    tx.remove_finding(host, FindingId::LOST_HAND_OVER).await?;
    let tenancy = lost_hand_over::tenancy_to_return_to(record, rules).ok().flatten();
    let tenancy = tenancy.filter(|tenancy| rules.has_state(&tenancy.return_state(rules)));
    let Some(tenancy) = tenancy else {
        tx.commit().await?;
        return Ok(None);
    };
    let reason = if lost_hand_over::is_released(record) {
        "it is released, and may have been used since the backup".to_owned()
    } else {
        "an operator has returned it to its tenant".to_owned()
    };
    let transition = Transition {
        to: tenancy.return_state(rules),
        counters: lasting_counters(&tx.life(host).await?, rules),
        outcome: Outcome { kind: OutcomeKind::Go, reason, at: now, ..Outcome::default() },
        pack_hash: rules.hash().to_owned(),
        ..Transition::default()
    };
    match tx.commit_transition(host, state_version, &transition, now).await {
        Err(StoreError::Conflict { .. }) => return Ok(Some(Evaluated::Conflict)),
        other => other?,
    };
    if context.rules.replaced_since(record, rules.hash()) {
        return Ok(Some(Evaluated::Conflict));
    }
    tx.put_finding(host, &tenancy.returned().finding(now)).await?;
    tx.commit().await?;
    Ok(Some(Evaluated::Moved))
}
