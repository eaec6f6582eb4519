//! Limits the connections of the boot service, so that no client can keep the others out.
//!
//! A host that gets no script boots its disk, so no connection is refused. One without a slot takes that of a stalled
//! connection, or else a spare slot, which serves one script and no file.

use std::{
    collections::{BTreeMap, HashMap},
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use tokio::sync::Notify;

/// Connections that an address may always have, unless all slots are taken.
const FAIR_SHARE: usize = 4;

/// The open connections. Half of the slots are for anybody, such as many hosts behind NAT. The others are for addresses
/// with less than their fair share. There are an eighth as many spare slots.
#[derive(Debug, Clone)]
pub(super) struct Slots {
    limit: usize,
    /// Time without progress after which a connection can be displaced.
    patience: Duration,
    open: Arc<Mutex<Open>>,
}

#[derive(Debug, Default)]
struct Open {
    next: u64,
    regular: Connections,
    spare: Connections,
}

#[derive(Debug, Default)]
struct Connections {
    /// Oldest first.
    by_number: BTreeMap<u64, Arc<Activity>>,
    by_address: HashMap<IpAddr, usize>,
}

/// What a connection and the slots know of each other.
#[derive(Debug)]
pub(super) struct Activity {
    client: IpAddr,
    progressed_at: Mutex<Instant>,
    displaced: Notify,
}

impl Activity {
    pub(super) fn new(client: IpAddr) -> Self {
        Self { client, progressed_at: Mutex::new(Instant::now()), displaced: Notify::new() }
    }

    pub(super) fn note_progress(&self) {
        *self.progressed_at() = Instant::now();
    }

    /// Waits until the connection has lost its slot.
    pub(super) async fn displaced(&self) {
        self.displaced.notified().await;
    }

    fn progressed_at(&self) -> MutexGuard<'_, Instant> {
        self.progressed_at.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The slot of one connection, which is free again when this is dropped.
#[derive(Debug)]
pub(super) struct Slot {
    slots: Slots,
    number: u64,
    pub(super) is_spare: bool,
    pub(super) activity: Arc<Activity>,
}

impl Slots {
    pub(super) fn new(limit: usize, patience: Duration) -> Self {
        Self { limit, patience, open: Arc::default() }
    }

    pub(super) fn take(&self, client: IpAddr) -> Slot {
        let mut open = self.open();
        let (total, is_modest) = (open.regular.by_number.len(), open.regular.of(client) < FAIR_SHARE);
        let is_free = total < if is_modest { self.limit } else { self.limit / 2 };
        let is_spare = !(is_free || (is_modest && open.regular.displace_stalled(self.patience)));
        if is_spare && open.spare.by_number.len() >= (self.limit / 8).max(1) {
            open.spare.displace_greediest();
        }
        let (number, activity) = (open.next, Arc::new(Activity::new(client)));
        open.next += 1;
        open.kind(is_spare).insert(number, Arc::clone(&activity));
        Slot { slots: self.clone(), number, is_spare, activity }
    }

    fn open(&self) -> MutexGuard<'_, Open> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Open {
    fn kind(&mut self, is_spare: bool) -> &mut Connections {
        if is_spare { &mut self.spare } else { &mut self.regular }
    }
}

impl Connections {
    fn of(&self, client: IpAddr) -> usize {
        self.by_address.get(&client).copied().unwrap_or_default()
    }

    fn insert(&mut self, number: u64, activity: Arc<Activity>) {
        *self.by_address.entry(activity.client).or_default() += 1;
        self.by_number.insert(number, activity);
    }

    /// Frees a slot, and tells its connection to end.
    fn remove(&mut self, number: u64) {
        let Some(activity) = self.by_number.remove(&number) else { return };
        if let Some(own) = self.by_address.remove(&activity.client).filter(|own| *own > 1) {
            self.by_address.insert(activity.client, own - 1);
        }
        activity.displaced.notify_one();
    }

    /// Ends the connection that has been without progress for longest, if that is at least `patience`.
    fn displace_stalled(&mut self, patience: Duration) -> bool {
        let slowest = self.by_number.iter().map(|(number, activity)| (*activity.progressed_at(), *number)).min();
        let Some((_, number)) = slowest.filter(|(since, _)| since.elapsed() >= patience) else { return false };
        self.remove(number);
        true
    }

    /// Ends the oldest connection of the addresses that have most.
    fn displace_greediest(&mut self) {
        let newest_first = self.by_number.iter().rev();
        if let Some((&number, _)) = newest_first.max_by_key(|(_, activity)| self.of(activity.client)) {
            self.remove(number);
        }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.slots.open().kind(self.is_spare).remove(self.number);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    fn take(slots: &Slots, host: u8) -> Slot {
        slots.take([127, 0, 0, host].into())
    }

    fn is_displaced(slot: &Slot) -> bool {
        slot.activity.displaced().now_or_never().is_some()
    }

    #[test]
    fn a_client_with_many_connections_leaves_slots_for_the_others() {
        let slots = Slots::new(24, Duration::MAX);
        let all = |host| Vec::from_iter((0..30).map(|_| take(&slots, host)).take_while(|slot| !slot.is_spare));
        let taken = [1, 2, 3, 4, 5].map(all);
        assert_eq!(taken.each_ref().map(Vec::len), [12, 4, 4, 4, 0]);
        let spare = [5, 1, 1, 1].map(|host| take(&slots, host));
        assert_eq!(spare.each_ref().map(is_displaced), [false, true, false, false]);
        drop((taken, spare));
        assert!(slots.open().regular.by_address.is_empty() && slots.open().spare.by_address.is_empty());
        assert_eq!(all(5).len(), 12);
    }

    #[test]
    fn the_connection_that_has_stalled_for_longest_gives_way() {
        let slots = Slots::new(3, Duration::ZERO);
        let taken = [1, 2, 3].map(|host| take(&slots, host));
        std::thread::sleep(Duration::from_millis(1));
        taken[0].activity.note_progress();
        assert!(!take(&slots, 4).is_spare);
        assert_eq!(taken.each_ref().map(is_displaced), [false, true, false]);
    }
}
