//! Limits the connections of the boot service, so that no client can keep the others out.

use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

/// Connections that an address may always have, unless all slots are taken.
const FAIR_SHARE: usize = 4;

/// The open connections. Half of the slots are for anybody, such as many hosts behind NAT. The others are for addresses
/// with less than their fair share.
#[derive(Debug, Clone)]
pub(super) struct Slots {
    limit: usize,
    open: Arc<Mutex<Open>>,
}

#[derive(Debug, Default)]
struct Open {
    total: usize,
    by_address: HashMap<IpAddr, usize>,
}

/// The slot of one connection, which is free again when this is dropped.
#[derive(Debug)]
pub(super) struct Slot(Slots, IpAddr);

impl Slots {
    pub(super) fn new(limit: usize) -> Self {
        Self { limit, open: Arc::default() }
    }

    /// `None` if the client has to be refused.
    pub(super) fn take(&self, client: IpAddr) -> Option<Slot> {
        let mut open = self.open();
        let own = open.by_address.get(&client).copied().unwrap_or_default();
        let limit = if own < FAIR_SHARE { self.limit } else { self.limit / 2 };
        if open.total >= limit {
            return None;
        }
        open.total += 1;
        open.by_address.insert(client, own + 1);
        Some(Slot(self.clone(), client))
    }

    fn open(&self) -> MutexGuard<'_, Open> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut open = self.0.open();
        open.total -= 1;
        if let Some(own) = open.by_address.remove(&self.1).filter(|own| *own > 1) {
            open.by_address.insert(self.1, own - 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_with_many_connections_leaves_slots_for_the_others() {
        let slots = Slots::new(20);
        let take = |host: u8| Vec::from_iter((0..30).map_while(|_| slots.take([127, 0, 0, host].into())));
        let taken = [1, 2, 3, 4, 5].map(take);
        assert_eq!(taken.each_ref().map(Vec::len), [10, 4, 4, 2, 0]);
        drop(taken);
        assert!(slots.open().by_address.is_empty());
        assert_eq!(take(5).len(), 10);
    }
}
