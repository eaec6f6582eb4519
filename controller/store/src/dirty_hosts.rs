//! The set of hosts to reconcile. Code that commits a change marks the host; only the reconciler takes hosts out.

use std::{
    collections::HashSet,
    sync::{Arc, Mutex, PoisonError, RwLock},
    time::{Duration, Instant},
};

use proto::MachineId;
use tokio::sync::Notify;

/// So many hosts are decided in a moment.
const FEW: usize = 100;

/// More allocations than this within [`RUSH_WINDOW`] are a rush: their decisions could not keep up.
const RUSH: u32 = 50;
const RUSH_WINDOW: Duration = Duration::from_millis(100);

/// Hosts that have changed. A host that is marked several times is in it once, so it cannot grow beyond the number of
/// hosts.
#[derive(Debug, Clone, Default)]
pub struct DirtyHosts {
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    changed: Marks,
    routine: Marks,
    /// Allocated in a rush.
    rushed: Marks,
    allocations: Mutex<AllocationRate>,
    /// Waiting hosts whose decision does not depend on when their DPUs last reported.
    settled: RwLock<HashSet<MachineId>>,
}

#[derive(Debug, Default)]
struct Marks {
    hosts: Mutex<Marked>,
    marked: Notify,
}

/// Hosts in the order in which they were first marked.
#[derive(Debug, Default)]
struct Marked {
    order: Vec<MachineId>,
    known: HashSet<MachineId>,
}

/// Whether allocations arrive in a rush.
#[derive(Debug, Default)]
struct AllocationRate {
    /// Start of the present window, and the allocations since.
    window: Option<(Instant, u32)>,
    rush_until: Option<Instant>,
}

impl AllocationRate {
    fn count(&mut self, now: Instant) {
        let (start, count) = self.window.filter(|(start, _)| now < *start + RUSH_WINDOW).unwrap_or((now, 0));
        self.window = Some((start, count + 1));
        if count >= RUSH {
            self.rush_until = Some(start + 2 * RUSH_WINDOW);
        }
    }

    fn is_rush(&self, now: Instant) -> bool {
        self.rush_until.is_some_and(|until| now < until)
    }
}

impl DirtyHosts {
    /// Marks a host that has changed, to be reconciled.
    pub fn mark(&self, host: MachineId) {
        self.shared.changed.add(host);
    }

    /// Marks hosts that can be all of the site. Those that are marked one by one do not wait for them.
    pub fn mark_many(&self, hosts: impl IntoIterator<Item = MachineId>) {
        let mut hosts = hosts.into_iter();
        hosts.by_ref().take(FEW).for_each(|host| self.mark(host));
        self.mark_routine(hosts);
    }

    /// Marks hosts that can wait for others.
    pub(super) fn mark_routine(&self, hosts: impl IntoIterator<Item = MachineId>) {
        hosts.into_iter().for_each(|host| self.shared.routine.add(host));
    }

    /// Marks a host that was just allocated. In a rush of allocations, it waits for their callers and for other changes.
    pub fn mark_allocated(&self, host: MachineId) {
        let mut rate = self.shared.allocations.lock().unwrap_or_else(PoisonError::into_inner);
        let now = types::steady_now();
        rate.count(now);
        if rate.is_rush(now) { &self.shared.rushed } else { &self.shared.changed }.add(host);
    }

    /// Whether allocations arrive faster than their hosts can be decided.
    pub fn is_rush(&self) -> bool {
        self.shared.allocations.lock().unwrap_or_else(PoisonError::into_inner).is_rush(types::steady_now())
    }

    /// Marks a host whose DPU has reported the same as before, unless it is settled.
    pub fn mark_reported(&self, host: &MachineId) {
        if !self.is_settled(host) {
            self.shared.routine.add(host.clone());
        }
    }

    pub fn is_settled(&self, host: &MachineId) -> bool {
        self.shared.settled.read().unwrap_or_else(PoisonError::into_inner).contains(host)
    }

    /// Notes whether unchanged reports of a host's DPUs can change its decision.
    pub fn settle(&self, host: &MachineId, settled: bool) {
        if self.is_settled(host) == settled {
            return;
        }
        let mut hosts = self.shared.settled.write().unwrap_or_else(PoisonError::into_inner);
        if settled {
            hosts.insert(host.clone());
        } else {
            hosts.remove(host);
        }
    }

    /// Waits until at least one host is marked, then takes all of them, oldest mark first. For a single consumer.
    pub async fn take(&self) -> Vec<MachineId> {
        self.shared.changed.take().await
    }

    /// The same for hosts that can wait for others.
    pub async fn take_routine(&self) -> Vec<MachineId> {
        self.shared.routine.take().await
    }

    /// The same for hosts that were allocated in a rush.
    pub async fn take_rushed(&self) -> Vec<MachineId> {
        self.shared.rushed.take().await
    }
}

impl Marks {
    fn add(&self, host: MachineId) {
        let mut marked = self.hosts.lock().unwrap_or_else(PoisonError::into_inner);
        if marked.known.insert(host.clone()) {
            marked.order.push(host);
        }
        drop(marked);
        self.marked.notify_one();
    }

    async fn take(&self) -> Vec<MachineId> {
        loop {
            let taken = std::mem::take(&mut *self.hosts.lock().unwrap_or_else(PoisonError::into_inner));
            if !taken.order.is_empty() {
                return taken.order;
            }
            self.marked.notified().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn hosts_are_taken_once_and_in_the_order_they_were_marked() {
        let host = |n: u8| -> MachineId { format!("fm100hs{n:0>52}").parse().unwrap() };
        let dirty = DirtyHosts::default();
        for n in [2, 9, 1, 9, 2] {
            dirty.mark(host(n));
        }
        assert_eq!(dirty.take().await, [host(2), host(9), host(1)]);
        dirty.mark(host(9));
        assert_eq!(dirty.take().await, [host(9)]);
    }

    #[test]
    fn a_rush_is_more_than_500_allocations_a_second() {
        for (apart_micros, is_rush) in [(10_000, false), (2_100, false), (1_900, true), (100, true)] {
            let (mut rate, mut now) = (AllocationRate::default(), Instant::now());
            for number in 0..2_000 {
                now += Duration::from_micros(apart_micros);
                rate.count(now);
                assert_eq!(rate.is_rush(now) || (is_rush && number < RUSH), is_rush, "{apart_micros} µs, {number}");
            }
            assert!(!rate.is_rush(now + Duration::from_millis(200)), "{apart_micros} µs");
        }
    }
}
