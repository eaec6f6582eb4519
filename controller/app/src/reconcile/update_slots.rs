//! Admits requested updates under the site's limit for concurrent ones. Periodic work takes the same slots.

use std::{
    collections::BTreeSet,
    sync::{Mutex, MutexGuard, PoisonError},
};

use fleet::{HostRecord, Request, SiteCache, UpdateSlot};
use proto::MachineId;
use rules::RuleSet;
use store::{DirtyHosts, Store, StoreError};
use types::Timestamp;

use super::free_share::FreeShare;
use crate::{
    power::awaits_power,
    rule_packs::{ActiveRules, RuleQueries},
};

/// The rules' limit, and the fact by which a state waits for it.
pub(super) const LIMIT: &str = "max_concurrent_updates";
const FACT: &str = "requests.update_queued";

/// Most hosts that one evaluation wakes. Each of theirs wakes the next, so a raised limit costs no more for each.
pub(super) const MAX_WOKEN: usize = 16;

#[derive(Default)]
pub(super) struct UpdateSlots {
    /// Held from counting the slots until a grant is committed.
    pub(super) granting: tokio::sync::Mutex<Granting>,
    /// The hosts that were queued when last evaluated. Every host is evaluated after a start.
    queue: Mutex<BTreeSet<MachineId>>,
}

/// What only the one who grants or ends a slot may use.
#[derive(Default)]
pub(super) struct Granting {
    pub(super) free_share: FreeShare,
    /// The hosts whose automatic update waits because periodic work has taken their room in the free share.
    pub(super) overtaken: BTreeSet<MachineId>,
}

impl UpdateSlots {
    /// Grants a slot to a host whose state waits for one, or queues it. A host that has to be turned on first gives its
    /// slot back. Returns whether its record has changed.
    pub(super) async fn admit(
        &self,
        store: &Store,
        record: &HostRecord,
        rules: &RuleSet,
        queries: &RuleQueries,
    ) -> Result<bool, StoreError> {
        let active = queries.rules();
        let host = &record.host.id;
        if record.due_updates().next().is_some() && awaits_power(record, rules) {
            self.forget(host);
            let has_begun = rules.purposes().is_update(record.life.state.as_str());
            return if has_begun { Ok(false) } else { note_slot(store, record, UpdateSlot::Queued).await };
        }
        if !lacks_slot(record, active)
            || !rules.state_reads(&record.life.state, FACT)
            || waits_at_step(record, rules, queries)
        {
            self.forget(host);
            return Ok(false);
        }
        let mut granting = self.granting.lock().await;
        let slot = if free_slots(store, active).await? > 0 { UpdateSlot::Granted } else { UpdateSlot::Queued };
        if slot == UpdateSlot::Granted
            && is_overtaken(&mut granting.free_share, &*store.cached().await?, queries, record)
        {
            self.forget(host);
            granting.overtaken.insert(host.clone());
            return Ok(false);
        }
        // Hosts that are only queued share their commits, and hold up no other evaluation.
        let _granting = (slot == UpdateSlot::Granted).then_some(granting);
        match slot {
            UpdateSlot::Granted => self.forget(host),
            UpdateSlot::Queued => drop(self.queue().insert(host.clone())),
        }
        note_slot(store, record, slot).await
    }

    /// Has queued hosts evaluated while there are free slots. Whatever frees one is followed by an evaluation.
    pub(super) async fn wake(&self, store: &Store, dirty: &DirtyHosts, active: &ActiveRules) -> Result<(), StoreError> {
        if self.queue().is_empty() {
            return Ok(());
        }
        let free = usize::try_from(free_slots(store, active).await?).unwrap_or(usize::MAX);
        let next: Vec<_> = self.queue().iter().take(free.min(MAX_WOKEN)).cloned().collect();
        if !next.is_empty() {
            dirty.mark_many(next);
        }
        Ok(())
    }

    /// True if a slot is free that no requested update waits for.
    pub(super) async fn has_spare_slot(&self, store: &Store, active: &ActiveRules) -> Result<bool, StoreError> {
        let free = free_slots(store, active).await?;
        Ok(free > self.queue().len() as u64)
    }

    pub(super) fn forget(&self, host: &MachineId) {
        self.queue().remove(host);
    }

    fn queue(&self) -> MutexGuard<'_, BTreeSet<MachineId>> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Notes a slot in the host's due updates. Returns whether its record has changed.
async fn note_slot(store: &Store, record: &HostRecord, slot: UpdateSlot) -> Result<bool, StoreError> {
    if record.update_slot() == Some(slot) {
        return Ok(false);
    }
    let host = &record.host.id;
    let mut tx = store.write().await?;
    // A request may have been withdrawn meanwhile.
    let due: Vec<Request> = tx.host_record(host).await?.due_updates().cloned().collect();
    for request in due {
        tx.put_request(host, &slot.note_in(request)).await?;
    }
    tx.commit().await?;
    Ok(true)
}

/// Whether a host has an update that is due, and no slot for it.
pub(super) fn lacks_slot(record: &HostRecord, active: &ActiveRules) -> bool {
    record.due_updates().next().is_some() && !record.holds_update_slot_with(active.of(record).purposes())
}

/// True if a site's step holds the host. It can do so for days, during which a slot would keep other updates waiting.
fn waits_at_step(record: &HostRecord, rules: &RuleSet, queries: &RuleQueries) -> bool {
    rules.has_site_steps() && rules.deciding_step(&queries.snapshot(record, Timestamp::now())).is_some()
}

/// True if periodic work has used up the free share since this host was offered its automatic update.
fn is_overtaken(share: &mut FreeShare, site: &SiteCache, queries: &RuleQueries, record: &HostRecord) -> bool {
    let is_rival =
        |other: &HostRecord| other.host.instance_type == record.host.instance_type && other.has_periodic_work_slot();
    record.due_updates().all(|request| request.argument(Request::AUTOMATIC).is_some())
        && site.hosts_with_update_slots().iter().any(|other| is_rival(other))
        && !share.can_spare(site, queries, record)
}

/// The limit is that of the active rules, also for the hosts of a canary. Rules without one have no limit.
async fn free_slots(store: &Store, active: &ActiveRules) -> Result<u64, StoreError> {
    let rules = active.current();
    let limit = rules.limits().find(|(name, _)| *name == LIMIT);
    let limit = limit.map_or(u64::MAX, |(_, limit)| u64::try_from(limit).unwrap_or_default());
    let cache = store.cached().await?;
    Ok(limit.saturating_sub(active.hosts_updating(&cache)))
}
