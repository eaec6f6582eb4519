//! The set of hosts to reconcile. Code that commits a change marks the host; only the reconciler takes hosts out.

use std::{
    collections::HashSet,
    sync::{Arc, Mutex, PoisonError, RwLock},
};

use proto::MachineId;
use tokio::sync::Notify;

/// Hosts of one change that pass routine ones: so many are decided in a moment.
const MAX_PRIORITY_HOSTS: usize = 100;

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
    /// Waiting hosts whose decision does not depend on when their DPUs last reported. Only the scheduler writes it.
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

impl DirtyHosts {
    /// Marks a host that has changed, to be reconciled.
    pub fn mark(&self, host: MachineId) {
        self.shared.changed.add(host);
    }

    /// Marks hosts that can be all of the site. Those that are marked one by one do not wait for them.
    pub fn mark_many(&self, hosts: impl IntoIterator<Item = MachineId>) {
        let mut hosts = hosts.into_iter();
        hosts.by_ref().take(MAX_PRIORITY_HOSTS).for_each(|host| self.mark(host));
        self.mark_routine(hosts);
    }

    /// Marks hosts that can wait for others.
    pub(super) fn mark_routine(&self, hosts: impl IntoIterator<Item = MachineId>) {
        hosts.into_iter().for_each(|host| self.shared.routine.add(host));
    }

    /// Marks a host whose DPU has reported the same as before, unless it is settled.
    pub fn mark_reported(&self, host: &MachineId) {
        if !self.is_settled(host) {
            self.shared.routine.add(host.clone());
        }
    }

    /// Whether unchanged reports of a host's DPUs are dropped.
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
}
