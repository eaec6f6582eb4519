//! Gives periodic work its turn: in the window of automatic updates, with one of their slots, and within their free share.
//!
//! **The failure that this prevents.** Hosts that were set up together fall due together, and none would be left to rent.
//!
//! **Steps.**
//!
//! 1. A host with [`PeriodicWork`] asks for its turn. Slots are counted and granted under one lock with those of updates.
//! 2. The slot is stored before the host moves, so it survives a restart, and no allocation takes the host meanwhile.
//! 3. The slot ends when the host is free again, has a tenant, or leaves the site. A host whose work has failed keeps its
//!    slot, so work that breaks hosts stops by itself.

use std::{
    collections::BTreeSet,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use fleet::{Finding, FindingId, HostRecord};
use proto::MachineId;
use rules::{Purpose, RuleSet, Snapshot};
use store::StoreError;
use types::Timestamp;

use super::{
    context::Context,
    update_slots::{LIMIT, MAX_WOKEN, RACK_LIMIT, UpdateSlots, is_rack_full},
};
use crate::{
    periodic_work::{PERCENT_FREE, PeriodicWork},
    rule_packs::RuleQueries,
    status::headline::planned_work,
};

/// Work that has waited for so many days needs an operator. A weekly window has opened by then.
const OVERDUE_DAYS: u64 = 8;
const OVERDUE: Duration = Duration::from_secs(OVERDUE_DAYS * 24 * 3_600);

/// The answer to a host that asks for its turn.
pub(super) enum Turn {
    /// The host may move.
    Now,
    /// The host's record has changed, so it has to be decided again.
    Changed,
    /// The host stays on offer.
    Later { reason: String, is_overdue: bool },
}

/// The hosts that wait for other periodic work to end.
#[derive(Default)]
pub(super) struct Turns {
    waiting: Mutex<BTreeSet<MachineId>>,
}

/// One host's evaluation, as far as turns are concerned.
pub(super) struct Applicant<'a> {
    pub(super) context: &'a Context,
    pub(super) slots: &'a UpdateSlots,
    pub(super) queries: &'a RuleQueries,
    pub(super) rules: &'a RuleSet,
    pub(super) record: &'a HostRecord,
    pub(super) snapshot: &'a Snapshot,
}

impl Turns {
    /// Says whether a host's decision may be carried out. `work` is the periodic work that it begins, if any.
    pub(super) async fn ask(&self, applicant: &Applicant<'_>, work: Option<&PeriodicWork>) -> Result<Turn, StoreError> {
        let Applicant { context, rules, record, .. } = *applicant;
        let host = &record.host.id;
        if let Some(slot) = record.finding(host, FindingId::PERIODIC_WORK_SLOT) {
            let state = &record.life.state;
            let is_about_to_begin = work.is_some() && slot.value == record.life.version.number();
            let is_under_way =
                record.instance.is_none() && !rules.is_for(Purpose::Free, state) && !rules.is_ending(state);
            if is_about_to_begin || is_under_way {
                return Ok(Turn::Now);
            }
            self.end(applicant).await?;
            return Ok(Turn::Changed);
        }
        if let Some(work) = work {
            return self.grant_or_put_off(applicant, work).await;
        }
        if record.finding(host, FindingId::PERIODIC_WORK_DUE).is_some() {
            self.waiting().remove(host);
            let mut tx = context.store.write().await?;
            tx.remove_finding(host, FindingId::PERIODIC_WORK_DUE).await?;
            tx.commit().await?;
        }
        Ok(Turn::Now)
    }

    async fn grant_or_put_off(&self, applicant: &Applicant<'_>, work: &PeriodicWork) -> Result<Turn, StoreError> {
        let Applicant { context, slots, queries, rules, record, snapshot } = *applicant;
        let host = &record.host.id;
        if !work.is_in_window(rules, snapshot) {
            return put_off(context, record, work, "the window for updates is closed").await;
        }
        // Somebody may be working on a cordoned host.
        if work.is_declared && planned_work(record, rules).is_some() {
            return put_off(context, record, work, "the host is cordoned").await;
        }
        let mut granting = slots.granting.lock().await;
        let site = context.store.cached().await?;
        let obstacle = if !slots.has_spare_slot(&context.store, &context.rules).await? {
            format!("the limit `{LIMIT}` is reached")
        } else if record.host.rack.as_ref().is_some_and(|rack| is_rack_full(&site, &context.rules, rack)) {
            format!("the limit `{RACK_LIMIT}` is reached")
        } else if !granting.free_share.can_spare(&site, queries, record) {
            format!("`{PERCENT_FREE}` keeps the host on offer")
        } else {
            self.waiting().remove(host);
            let slot = Finding::new(FindingId::PERIODIC_WORK_SLOT, record.life.version.number(), Timestamp::now());
            let mut tx = context.store.write().await?;
            tx.put_finding(host, &slot).await?;
            tx.remove_finding(host, FindingId::PERIODIC_WORK_DUE).await?;
            tx.commit().await?;
            // A tenant may have taken the host just before the grant.
            return Ok(Turn::Changed);
        };
        self.waiting().insert(host.clone());
        drop(granting);
        put_off(context, record, work, &obstacle).await
    }

    /// Ends a host's slot, and has some of the waiting hosts evaluated. The others ask again by their timers.
    async fn end(&self, applicant: &Applicant<'_>) -> Result<(), StoreError> {
        let Applicant { context, slots, record, .. } = *applicant;
        let mut granting = slots.granting.lock().await;
        let mut tx = context.store.write().await?;
        tx.remove_finding(&record.host.id, FindingId::PERIODIC_WORK_SLOT).await?;
        tx.commit().await?;
        granting.free_share.forget_refusals();
        let mut next = std::mem::take(&mut granting.overtaken);
        let mut waiting = self.waiting();
        next.extend(std::iter::from_fn(|| waiting.pop_first()).take(MAX_WOKEN));
        context.dirty.mark_many(next);
        Ok(())
    }

    fn waiting(&self) -> MutexGuard<'_, BTreeSet<MachineId>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Stores since when the work has waited, and says why it does.
async fn put_off(
    context: &Context,
    record: &HostRecord,
    work: &PeriodicWork,
    obstacle: &str,
) -> Result<Turn, StoreError> {
    let host = &record.host.id;
    let now = Timestamp::now();
    let due = record.finding(host, FindingId::PERIODIC_WORK_DUE);
    if due.is_none() {
        let mut tx = context.store.write().await?;
        tx.put_finding(host, &Finding::new(FindingId::PERIODIC_WORK_DUE, true, now)).await?;
        tx.commit().await?;
    }
    let is_overdue = due.is_some_and(|due| now.since(due.at) > OVERDUE);
    let reason = if is_overdue {
        format!("{} has been due for more than {OVERDUE_DAYS} days: {obstacle}", work.state)
    } else {
        format!("{} is due, and waits for its turn: {obstacle}", work.state)
    };
    Ok(Turn::Later { reason, is_overdue })
}
