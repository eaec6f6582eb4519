//! The writes of an evaluation that no rule decides: repairs, expiries, orders for discovery images, archiving.

use std::{sync::LazyLock, time::Duration};

use fleet::{
    FindingId, HostRecord, Outcome, OutcomeKind, Transition,
    declared::{Declaration, End},
};
use proto::MachineId;
use rules::{RuleSet, Snapshot};
use store::{Author, StoreError};
use tracing::warn;
use types::Timestamp;

use super::{commit, context::Context, counters::ReconcileEvent, observe::Questions, schedule::Evaluated};
use crate::{
    act, facts,
    interlocks::{Circumstances, Hold, Intent, Refusal, check, declared_findings},
    power::Watch,
    status::pending::obsolete_requests,
};

/// A host's record, without timestamps in the future or anything that has expired; `None` if the host is gone.
pub(super) async fn current_record(context: &Context, host: &MachineId) -> Result<Option<HostRecord>, StoreError> {
    let read = async || Ok::<_, StoreError>(context.store.cached().await?.current(host));
    let mut record = read().await?;
    if let Some(ahead) = record.as_ref().filter(|record| record.is_ahead(Timestamp::now())) {
        clamp_future_timestamps(context, ahead).await?;
        record = read().await?;
    }
    if record.iter().flat_map(|record| &record.work).any(|order| order.deadline() <= Timestamp::now()) {
        expire_work(context, host).await?;
        record = read().await?;
    }
    if record.as_ref().and_then(HostRecord::next_report_expiry).is_some_and(|at| at <= Timestamp::now()) {
        expire_reports(context, host).await?;
        record = read().await?;
    }
    if record.as_ref().is_some_and(|record| expired_findings(record, Timestamp::now()).next().is_some()) {
        remove_expired_findings(context, host).await?;
        record = read().await?;
    }
    if record.as_ref().is_some_and(|record| obsolete_requests(record).next().is_some()) {
        drop_obsolete_requests(context, host).await?;
        record = read().await?;
    }
    // Nothing keeps the reading of the power current on a site that has turned the sensors off.
    if !context.settings.site.sensors && record.as_ref().is_some_and(|record| Watch::FINDING.of(record).is_some()) {
        let mut tx = context.store.write().await?;
        tx.remove_finding(host, Watch::FINDING.id()).await?;
        tx.commit().await?;
        record = read().await?;
    }
    Ok(record)
}

/// The declarations of the findings that end at a deadline. Every evaluation asks for them.
static WITH_DEADLINE: LazyLock<Vec<Declaration>> =
    LazyLock::new(|| declared_findings().filter(|declared| declared.end() == End::Deadline).collect());

/// Returns the host's findings whose deadlines have passed.
fn expired_findings(record: &HostRecord, now: Timestamp) -> impl Iterator<Item = FindingId> {
    WITH_DEADLINE.iter().filter_map(move |declared| {
        let deadline = declared.deadline(declared.find(record, &record.host.id)?)?;
        if deadline <= now { Some(declared.id()) } else { None }
    })
}

async fn remove_expired_findings(context: &Context, host: &MachineId) -> Result<(), StoreError> {
    let mut tx = context.store.write().await?;
    let record = tx.host_record(host).await?;
    for id in Vec::from_iter(expired_findings(&record, Timestamp::now())) {
        tx.remove_finding(host, id).await?;
    }
    tx.commit().await
}

/// Removes requests that no rule can read any more, with an audit event.
async fn drop_obsolete_requests(context: &Context, host: &MachineId) -> Result<(), StoreError> {
    let mut tx = context.store.write().await?;
    let record = tx.host_record(host).await?;
    let obsolete: Vec<_> = obsolete_requests(&record).collect();
    let Some((_, cause)) = obsolete.first() else { return Ok(()) };
    for (kind, _) in &obsolete {
        tx.remove_request(host, *kind).await?;
    }
    crate::network::renew_for_site_image(&mut tx, &record, Timestamp::now()).await?;
    let kinds: Vec<_> = obsolete.iter().map(|(kind, _)| kind.to_string()).collect();
    tx.describe(format!("ended the request {}", kinds.join(", ")));
    tx.set_author(Some(&Author::controller(*cause)));
    tx.commit().await
}

/// Time until just after a work order or a health report of a host expires, of which there is no event.
pub(super) fn until_next_expiry(record: &HostRecord, now: Timestamp) -> Option<Duration> {
    let first = record.work.iter().map(|order| order.deadline()).chain(record.next_report_expiry()).min()?;
    Some(first.since(now) + Duration::from_millis(1))
}

/// Timestamps in the future are from a clock that was ahead. Anything new would count as older than they are.
async fn clamp_future_timestamps(context: &Context, record: &HostRecord) -> Result<(), StoreError> {
    let mut tx = context.store.write().await?;
    let times = tx.clamp_future_timestamps(&record.host.id).await?;
    tx.commit().await?;
    warn!(host = %record.host.name, times, "the clock was ahead: future timestamps were set to now, in order");
    Ok(())
}

/// Work that no service has done in time has failed.
async fn expire_work(context: &Context, host: &MachineId) -> Result<(), StoreError> {
    let mut tx = context.store.write().await?;
    act::expire_work(&mut tx, host, Timestamp::now()).await?;
    tx.commit().await
}

/// Removes health reports whose time is up. Those of a rack concern its other hosts, too.
async fn expire_reports(context: &Context, host: &MachineId) -> Result<(), StoreError> {
    let mut tx = context.store.write().await?;
    let sources = tx.remove_expired_reports(host, Timestamp::now()).await?;
    // Another host of the rack may have been first.
    if !sources.is_empty() {
        tx.describe(format!("health: removed the report of `{}`", sources.join("`, `")));
        let mut others = tx.hosts_to_reconcile();
        others.remove(host);
        tx.set_author(Some(&Author::controller("it has expired")));
        tx.commit().await?;
        context.dirty.mark_many(others);
    }
    Ok(())
}

/// Moves a new host to the initial state.
pub(super) async fn enter_initial_state(
    context: &Context,
    record: &HostRecord,
    rules: &RuleSet,
) -> Result<Evaluated, StoreError> {
    let now = Timestamp::now().max(Timestamp::from_micros(record.life.version.micros().saturating_add(1)));
    let outcome =
        Outcome { kind: OutcomeKind::Go, reason: "new in the site".to_owned(), at: now, ..Outcome::default() };
    let transition = Transition {
        to: rules.initial().clone(),
        outcome,
        pack_hash: rules.hash().to_owned(),
        ..Transition::default()
    };
    let mut tx = context.store.write().await?;
    match tx.commit_transition(&record.host.id, record.life.version, &transition, now).await {
        Err(StoreError::Conflict { .. }) => return Ok(Evaluated::Conflict),
        other => other?,
    };
    if context.rules.replaced_since(record, rules.hash()) {
        return Ok(Evaluated::Conflict);
    }
    tx.commit().await?;
    Ok(Evaluated::Moved)
}

/// Gives the discovery images the orders that the rules ask for and the interlocks permit. Returns the time until
/// one can be offered again, and what is held back.
pub(super) async fn order_image_work(
    context: &Context,
    record: &mut HostRecord,
    rules: &RuleSet,
    snapshot: &Snapshot,
) -> Result<(Option<Duration>, Option<Hold>), StoreError> {
    let (plan, hold) = image_plan(context, record, rules, snapshot);
    if plan.is_empty() {
        return Ok((plan.pause, hold));
    }
    let settings = &context.settings;
    let mut tx = context.store.write().await?;
    // The work may have been reported meanwhile.
    let (fresh, now) = (tx.host_record(&record.host.id).await?, Timestamp::now());
    let (plan, hold) = image_plan(context, &fresh, rules, &facts::snapshot(&fresh, &settings.site, now));
    plan.write(&mut tx, &fresh, settings.work_limit, now).await?;
    record.work = tx.open_work_of(&record.host.id).await?;
    tx.commit().await?;
    Ok((plan.pause, hold))
}

fn image_plan(
    context: &Context,
    record: &HostRecord,
    rules: &RuleSet,
    snapshot: &Snapshot,
) -> (act::ImagePlan, Option<Hold>) {
    let mut hold = None;
    let plan = act::ImagePlan::of(record, rules, snapshot, |task| {
        let circumstances = Circumstances::for_host(&context.store, rules, snapshot);
        let refusal = Intent::image_task(rules, task).and_then(|intent| check(record, &intent, &circumstances).err());
        let permits = refusal.is_none();
        hold = hold.take().or(refusal.and_then(Refusal::hold));
        permits
    });
    (plan, hold)
}

/// Archives the past actions of a host that waits without acting, unless it waits for a BMC.
pub(super) async fn archive_journal(
    context: &Context,
    record: &HostRecord,
    questions: &Questions,
) -> Result<(), StoreError> {
    let Some(last) = act::last_to_archive(record, Timestamp::now()).filter(|_| questions.is_empty()) else {
        return Ok(());
    };
    let mut tx = context.store.write().await?;
    tx.archive_actions(&record.host.id, last, act::FIND_SKU_MATCH).await?;
    tx.commit().await
}

/// Stores that the evaluation of a host took too long.
pub(super) async fn record_timeout(context: &Context, host: &MachineId) -> Result<(), StoreError> {
    context.counters.count(ReconcileEvent::Late);
    let limit = context.settings.step_limit.as_secs();
    let mut tx = context.store.write().await?;
    let lifecycle = tx.life(host).await?;
    let reason = format!("handling the host did not end within {limit} s; it is tried again");
    if let Some(lifecycle) = commit::failing(&lifecycle, &reason, "", Timestamp::now()) {
        tx.store_stay(host, &lifecycle).await?;
    }
    tx.commit().await
}
