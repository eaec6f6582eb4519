//! Admits requested updates under the limits for concurrent ones, of the site and of each rack.
//! Periodic work takes the same slots.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard, PoisonError},
};

use fleet::{HostRecord, Request, SiteCache, UpdateSlot};
use proto::MachineId;
use rules::RuleSet;
use store::{DirtyHosts, Store, StoreError};

use super::free_share::FreeShare;
use crate::{
    power::awaits_power,
    rule_packs::{ActiveRules, RuleQueries},
};

/// The rules' limit, and the fact by which a state waits for it.
pub(super) const LIMIT: &str = "max_concurrent_updates";
/// The rules' limit for the hosts of one rack.
pub(super) const RACK_LIMIT: &str = "max_concurrent_updates_per_rack";
const FACT: &str = "requests.update_queued";

/// Most hosts that one evaluation wakes. Each of theirs wakes the next, so a raised limit costs no more for each.
pub(super) const MAX_WOKEN: usize = 16;

#[derive(Default)]
pub(super) struct UpdateSlots {
    /// Held from counting the slots until a grant is committed.
    pub(super) granting: tokio::sync::Mutex<Granting>,
    /// The hosts that were queued when last evaluated. Every host is evaluated after a start.
    queue: Mutex<BTreeSet<MachineId>>,
    /// The hosts that wait for their rack, by its name. They are not in `queue`, where they would keep other racks waiting.
    rack_queues: Mutex<BTreeMap<String, BTreeSet<MachineId>>>,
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
        // A site's step can hold the host for days, during which its slot would keep other updates waiting.
        if !lacks_slot(record, active) || !rules.state_reads(&record.life.state, FACT) || queries.waits_at_step(record)
        {
            self.forget(host);
            return Ok(false);
        }
        let mut granting = self.granting.lock().await;
        self.forget(host);
        if let Some(rack) = &record.host.rack
            && is_rack_full(&*store.cached().await?, active, rack)
        {
            self.rack_queues().entry(rack.clone()).or_default().insert(host.clone());
            drop(granting);
            return note_slot(store, record, UpdateSlot::Queued).await;
        }
        let slot = if free_slots(store, active).await? > 0 { UpdateSlot::Granted } else { UpdateSlot::Queued };
        if slot == UpdateSlot::Granted
            && is_overtaken(&mut granting.free_share, &*store.cached().await?, queries, record)
        {
            granting.overtaken.insert(host.clone());
            return Ok(false);
        }
        // Hosts that are only queued share their commits, and hold up no other evaluation.
        let _granting = (slot == UpdateSlot::Granted).then_some(granting);
        if slot == UpdateSlot::Queued {
            self.queue().insert(host.clone());
        }
        note_slot(store, record, slot).await
    }

    /// Has queued hosts evaluated while there are free slots. Whatever frees one is followed by an evaluation.
    pub(super) async fn wake(&self, store: &Store, dirty: &DirtyHosts, active: &ActiveRules) -> Result<(), StoreError> {
        if !self.rack_queues().is_empty() {
            let site = store.cached().await?;
            let racks = self.rack_queues();
            let with_room = racks.iter().filter(|(rack, _)| !is_rack_full(&site, active, rack));
            let next = Vec::from_iter(with_room.filter_map(|(_, hosts)| hosts.first().cloned()));
            drop(racks);
            if !next.is_empty() {
                dirty.mark_many(next);
            }
        }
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
        self.rack_queues().retain(|_, hosts| {
            hosts.remove(host);
            !hosts.is_empty()
        });
    }

    fn rack_queues(&self) -> MutexGuard<'_, BTreeMap<String, BTreeSet<MachineId>>> {
        self.rack_queues.lock().unwrap_or_else(PoisonError::into_inner)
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

/// True if periodic work has used up the free share since this host was offered its automatic update.
fn is_overtaken(share: &mut FreeShare, site: &SiteCache, queries: &RuleQueries, record: &HostRecord) -> bool {
    let is_rival =
        |other: &HostRecord| other.host.instance_type == record.host.instance_type && other.has_periodic_work_slot();
    record.due_updates().all(|request| request.argument(Request::AUTOMATIC).is_some())
        && site.hosts_with_update_slots().iter().any(|other| is_rival(other))
        && !share.can_spare(site, queries, record)
}

async fn free_slots(store: &Store, active: &ActiveRules) -> Result<u64, StoreError> {
    let cache = store.cached().await?;
    Ok(limit(active, LIMIT).saturating_sub(active.hosts_updating(&cache)))
}

/// True if as many hosts of the rack have a slot as its limit allows. A limit above the site's has no effect of its own.
pub(super) fn is_rack_full(site: &SiteCache, active: &ActiveRules, rack: &str) -> bool {
    let most = limit(active, RACK_LIMIT);
    if most >= limit(active, LIMIT) {
        return false;
    }
    let with_slots = site.hosts_with_update_slots();
    with_slots.iter().filter(|other| other.host.rack.as_deref() == Some(rack)).count() as u64 >= most
}

/// A limit is that of the active rules, also for the hosts of a canary. Rules without it have none.
fn limit(active: &ActiveRules, wanted: &str) -> u64 {
    let rules = active.current();
    let limit = rules.limits().find(|(name, _)| *name == wanted);
    limit.map_or(u64::MAX, |(_, limit)| u64::try_from(limit).unwrap_or_default())
}
