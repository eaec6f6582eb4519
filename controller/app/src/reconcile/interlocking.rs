//! Asks the interlocks for an evaluation, and stores what they need: tenancies, and the count of interruptions.

use fleet::{FindingId, HostRecord, Outcome, OutcomeKind, Transition};
use proto::MachineId;
use rules::{Action, Decision, DpuStep, RuleSet, Snapshot};
use store::{Author, Store, StoreError};
use tracing::{error, warn};
use types::Timestamp;

use super::{context::Context, permits::Permit, schedule::Evaluated};
use crate::{
    act::{self, Journal, Kind, PriorRun, Step},
    bmc_identity,
    interlocks::{
        Cause, Circumstances, Hold, Intent, Interlock, Permitted, Refusal, Tenancy, check, is_doubt_settled,
        tenant_hold,
    },
};

/// What a decision would do that it has not begun yet.
pub(super) fn intents(
    store: &Store,
    record: &HostRecord,
    rules: &RuleSet,
    decision: &Decision,
    now: Timestamp,
) -> Vec<Intent> {
    let (step, actions, dpus): (_, &[Action], &[DpuStep]) = match decision {
        Decision::Go(go) => (Step::host(Some(&go.to)), &go.actions, &go.dpus),
        Decision::Wait(wait) => (Step::host(None), &wait.actions, &wait.dpus),
        Decision::Delete(delete) => (Step::host(None), &delete.actions, &[]),
        Decision::Error(_) => return Vec::new(),
    };
    let intent = |action: &Action, step: &Step| {
        let spec = act::spec(&action.name)?;
        let is_begun = match Journal::new(store, record, spec, action, step).prior_run(now) {
            PriorRun::Done => spec.rows().is_none(),
            PriorRun::Unclear { .. } => spec.kind == Kind::Service,
            PriorRun::Due(_) | PriorRun::Resting { .. } => false,
        };
        (!is_begun).then(|| Intent::action(record, rules, spec, (action, step), now))
    };
    let mut intents: Vec<_> = actions.iter().filter_map(|action| intent(action, &step)).collect();
    for dpu in dpus {
        intents.extend(dpu.actions.iter().filter_map(|action| intent(action, &Step::dpu(dpu.to.as_ref()))));
    }
    intents.extend(matches!(decision, Decision::Delete(_)).then(Intent::deletion));
    intents
}

/// Permits all of a decision or nothing of it. It reads BMCs that may be another machine's, and counts an
/// interruption that nobody has requested.
pub(super) async fn permit_all(
    context: &Context,
    permit: &Permit,
    record: &HostRecord,
    intents: &[Intent],
    site: &Circumstances,
) -> Result<Result<(), Refusal>, StoreError> {
    let mut verdict = check_all(record, intents, site);
    let is_open = match &verdict {
        Ok(_) => true,
        Err(Refusal::Held(hold)) => hold.interlock() == Interlock::Machine,
        Err(Refusal::AwaitsDpus) => false,
    };
    let mut bmcs: Vec<MachineId> = intents.iter().flat_map(|intent| intent.bmcs.iter().cloned()).collect();
    bmcs.sort();
    bmcs.dedup();
    if is_open && !bmcs.is_empty() && bmc_identity::is_due(record, &bmcs, Timestamp::now()) {
        let verify = bmc_identity::verify(&context.store, context.bmc.as_ref(), record, &bmcs);
        permit.release_while(Box::pin(verify)).await?;
        // The actions go to the BMCs of `record`, whatever addresses the site has by now.
        let Some(read) = context.store.cached().await?.host(&record.host.id) else {
            return Ok(Err(Refusal::AwaitsDpus));
        };
        let (findings, dpu_numbers) = (read.findings.clone(), read.dpu_numbers.clone());
        verdict = check_all(&HostRecord { findings, dpu_numbers, ..record.clone() }, intents, site);
    }
    match verdict {
        Ok(Some(action)) => count_interruption(context, record, action).await,
        Ok(None) => Ok(Ok(())),
        Err(refusal) => Ok(Err(refusal)),
    }
}

/// The first action that has to be counted, unless one is refused.
fn check_all(record: &HostRecord, intents: &[Intent], site: &Circumstances) -> Result<Option<&'static str>, Refusal> {
    intents.iter().try_fold(None, |counted, intent| {
        Ok(counted.or((check(record, intent, site)? == Permitted::IfCounted).then_some(intent.name)))
    })
}

/// Counts an interruption before it happens, or stops all of them. Writers take turns, so no two get the last one.
async fn count_interruption(
    context: &Context,
    record: &HostRecord,
    action: &'static str,
) -> Result<Result<(), Refusal>, StoreError> {
    let (settings, host) = (&context.settings.interlocks, &record.host.name);
    let mut tx = context.store.write().await?;
    let before = tx.interruptions().await?;
    let count = before.asked_for(record, settings.max_interruptions, settings.window(), Timestamp::now());
    let is_stopped = count.stopped_at.is_some();
    let stops = is_stopped && before.stopped_at.is_none();
    if stops {
        tx.set_author(Some(&Author::controller("the rules have used up their budget")));
        tx.describe(format!("stopped interruptions of tenants that nobody has requested, before {action} on {host}"));
    } else if !is_stopped {
        tx.set_author(Some(&Author::controller("the rules' budget allows it")));
        tx.describe(format!("interrupted the tenant of {host} with {action}, which nobody has requested"));
    }
    tx.put_interruptions(&count).await?;
    tx.commit().await?;
    if stops {
        error!(%host, action, "the rules have interrupted too many tenants unasked: see `sitectl interlock list`");
    } else if !is_stopped {
        let (used, budget) = (count.allowed.len(), settings.max_interruptions);
        warn!(%host, action, used, budget, "the rules interrupt a tenant without anybody's request");
    }
    context.store.remember_interruptions(count);
    Ok(if is_stopped { Err(Refusal::Held(Hold { action, cause: Cause::BudgetUsedUp })) } else { Ok(()) })
}

/// Whether the settings exempt all rules that act in the host's decision from the budget.
pub(super) fn is_exempt(context: &Context, rules: &RuleSet, snapshot: &Snapshot) -> bool {
    let exempt = &context.settings.interlocks.exempt_rules;
    !exempt.is_empty() && {
        let acting = rules.acting_rules(snapshot);
        !acting.is_empty() && acting.iter().all(|rule| exempt.contains(rule))
    }
}

/// The hold on what a tenant's host would boot. It shows before the host restarts.
pub(super) fn boot_hold(
    record: &HostRecord,
    rules: &RuleSet,
    snapshot: &Snapshot,
    site: &Circumstances,
) -> Option<Hold> {
    if record.instance.is_none() || !snapshot.site.boot_service {
        return None;
    }
    let intent = Intent::boot(rules.boots(snapshot)?.target)?;
    tenant_hold(record, &intent, site)
}

/// Stores what has changed of the host's tenancy, and ends a doubt that its DPUs have settled. True if it has written.
pub(super) async fn keep_notes(context: &Context, record: &HostRecord, rules: &RuleSet) -> Result<bool, StoreError> {
    let (tenancy, is_settled) = (Tenancy::due(record, rules, || context.snapshot(record)), is_doubt_settled(record));
    if tenancy.is_none() && !is_settled {
        return Ok(false);
    }
    let mut tx = context.store.write().await?;
    if let Some(tenancy) = tenancy {
        tx.put_finding(&record.host.id, &tenancy.finding(Timestamp::now())).await?;
    }
    if is_settled {
        tx.remove_finding(&record.host.id, FindingId::VOUCHED).await?;
    }
    tx.commit().await.map(|()| true)
}

/// Moves the host back to the state in which its tenant had it, if an operator has asked for that.
pub(super) async fn return_to_tenant(
    context: &Context,
    record: &HostRecord,
    rules: &RuleSet,
) -> Result<Option<Evaluated>, StoreError> {
    let (host, read) = (&record.host.id, record.life.version);
    if record.finding(host, FindingId::RETURN).is_none() {
        return Ok(None);
    }
    let now = Timestamp::now().max(Timestamp::from_micros(read.micros().saturating_add(1)));
    let mut tx = context.store.write().await?;
    tx.remove_finding(host, FindingId::RETURN).await?;
    let tenancy = Tenancy::of(record).filter(|tenancy| rules.has_state(&tenancy.state));
    let Some(tenancy) = tenancy else { return tx.commit().await.map(|()| None) };
    let reason = "an operator has returned it to its tenant".to_owned();
    let transition = Transition {
        to: tenancy.state.clone(),
        outcome: Outcome { kind: OutcomeKind::Go, reason, at: now, ..Outcome::default() },
        pack_hash: rules.hash().to_owned(),
        ..Transition::default()
    };
    match tx.commit_transition(host, read, &transition, now).await {
        Err(StoreError::Conflict { .. }) => return Ok(Some(Evaluated::Conflict)),
        other => other?,
    };
    if context.rules.replaced_since(record, rules.hash()) {
        return Ok(Some(Evaluated::Conflict));
    }
    tx.put_finding(host, &tenancy.returned().finding(now)).await?;
    tx.commit().await.map(|()| Some(Evaluated::Moved))
}
