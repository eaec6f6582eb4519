//! Admits requested updates under the site's limit for concurrent ones.

use std::{
    collections::BTreeSet,
    sync::{Mutex, MutexGuard, PoisonError},
};

use fleet::{HostRecord, Request, UpdateSlot};
use proto::MachineId;
use rules::RuleSet;
use store::{DirtyHosts, Store, StoreError};

use crate::rule_packs::ActiveRules;

/// The rules' limit, and the fact by which a state waits for it.
const LIMIT: &str = "max_concurrent_updates";
const FACT: &str = "requests.update_queued";

/// Most hosts that one evaluation wakes. Each of theirs wakes the next, so a raised limit costs no more for each.
const MAX_WOKEN: usize = 16;

#[derive(Default)]
pub(super) struct UpdateSlots {
    /// Held from counting the slots until a grant is committed.
    granting: tokio::sync::Mutex<()>,
    /// The hosts that were queued when last evaluated. Every host is evaluated after a start.
    queue: Mutex<BTreeSet<MachineId>>,
}

impl UpdateSlots {
    /// Grants a slot to a host whose state waits for one, or queues it. Returns whether its record has changed.
    pub(super) async fn admit(
        &self,
        store: &Store,
        record: &HostRecord,
        rules: &RuleSet,
        active: &ActiveRules,
    ) -> Result<bool, StoreError> {
        let host = &record.host.id;
        if !lacks_slot(record, active) || !rules.state_reads(&record.life.state, FACT) {
            self.forget(host);
            return Ok(false);
        }
        let granting = self.granting.lock().await;
        let slot = if free_slots(store, active).await? > 0 { UpdateSlot::Granted } else { UpdateSlot::Queued };
        // Hosts that are only queued share their commits, and hold up no other evaluation.
        let _granting = (slot == UpdateSlot::Granted).then_some(granting);
        match slot {
            UpdateSlot::Granted => self.forget(host),
            UpdateSlot::Queued => drop(self.queue().insert(host.clone())),
        }
        if record.update_slot() == Some(slot) {
            return Ok(false);
        }
        let mut tx = store.write().await?;
        // A request may have been withdrawn meanwhile.
        let due: Vec<Request> = tx.host_record(host).await?.due_updates().cloned().collect();
        for request in due {
            tx.put_request(host, &slot.note_in(request)).await?;
        }
        tx.commit().await?;
        Ok(true)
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

    pub(super) fn forget(&self, host: &MachineId) {
        self.queue().remove(host);
    }

    fn queue(&self) -> MutexGuard<'_, BTreeSet<MachineId>> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Whether a host has an update that is due, and no slot for it.
pub(super) fn lacks_slot(record: &HostRecord, active: &ActiveRules) -> bool {
    record.due_updates().next().is_some() && !record.holds_update_slot_with(active.of(record).purposes())
}

/// The limit is that of the active rules, also for the hosts of a canary. Rules without one have no limit.
async fn free_slots(store: &Store, active: &ActiveRules) -> Result<u64, StoreError> {
    let rules = active.current();
    let limit = rules.limits().find(|(name, _)| *name == LIMIT);
    let limit = limit.map_or(u64::MAX, |(_, limit)| u64::try_from(limit).unwrap_or_default());
    let cache = store.cached().await?;
    Ok(limit.saturating_sub(active.hosts_updating(&cache)))
}
