//! The memory that bodies may take together. Each kind of client has its own, so that none can keep another out.

use std::{
    collections::HashMap,
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
};

use tonic::Status;

use crate::priority::{SHORTEST_WAIT, retry_after};

/// A call is large if its body has more bytes than the former, or takes more memory than the latter. Large calls leave
/// a quarter of each limit to the others.
const SMALL_BODY_BYTES: usize = 512 << 10;
const SMALL_CALL_BYTES: usize = 4 << 20;

/// Clients whose bodies share a limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Clientele {
    Operators,
    Machines,
    Services,
    /// Viewers, single tenants, and clients without credentials.
    Others,
}

impl Clientele {
    fn limit(self) -> usize {
        if self == Self::Operators { 256 << 20 } else { 128 << 20 }
    }
}

/// A clientele, or with a number one client of it, who may take half of its limit.
type Account = (Clientele, Option<u64>);

/// The bytes that are taken. Clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Rooms(Arc<Mutex<HashMap<Account, usize>>>);

impl Rooms {
    /// An empty room for one call. Without `client`, only the clientele's limit applies.
    pub(crate) fn open(&self, clientele: Clientele, client: Option<u64>) -> Room {
        Room { rooms: self.clone(), clientele, client, max_body_bytes: usize::MAX, held: AtomicUsize::new(0) }
    }

    fn taken(&self) -> MutexGuard<'_, HashMap<Account, usize>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The memory of one call, which is free again when this is dropped.
#[derive(Debug)]
pub(crate) struct Room {
    rooms: Rooms,
    clientele: Clientele,
    client: Option<u64>,
    max_body_bytes: usize,
    held: AtomicUsize,
}

/// An extension of a request, in which the gatekeeper leaves the call's room for whoever supplies its message.
pub(crate) type RoomSlot = Arc<OnceLock<Arc<Room>>>;

impl Room {
    /// Sets a limit for the body that is lower than its service's.
    pub(crate) fn limited_to(mut self, max_body_bytes: usize) -> Self {
        self.max_body_bytes = max_body_bytes;
        self
    }

    /// Refuses a body that is longer than its client may send.
    pub(super) fn check_length(&self, body_bytes: usize) -> Result<(), Status> {
        if body_bytes > self.max_body_bytes {
            return Err(Status::out_of_range(format!("the body is larger than {} bytes", self.max_body_bytes)));
        }
        Ok(())
    }

    /// Takes `bytes` more, for a body of `body_bytes`.
    pub(crate) fn take(&self, bytes: usize, body_bytes: usize) -> Result<(), Status> {
        let mut taken = self.rooms.taken();
        let is_small = body_bytes <= SMALL_BODY_BYTES && self.held.load(Ordering::Relaxed) + bytes <= SMALL_CALL_BYTES;
        let fits = |(account, limit): (Account, usize)| {
            taken.get(&account).unwrap_or(&0) + bytes <= if is_small { limit } else { limit - limit / 4 }
        };
        if !self.accounts().all(fits) {
            return Err(retry_after(SHORTEST_WAIT, "too many large requests are in flight: try again later"));
        }
        for (account, _) in self.accounts() {
            *taken.entry(account).or_default() += bytes;
        }
        self.held.fetch_add(bytes, Ordering::Relaxed);
        Ok(())
    }

    /// Gives back all that it has taken.
    pub(crate) fn clear(&self) {
        let held = self.held.swap(0, Ordering::Relaxed);
        if held == 0 {
            return;
        }
        let mut taken = self.rooms.taken();
        for (account, _) in self.accounts() {
            if let Some(bytes) = taken.remove(&account).filter(|bytes| *bytes > held) {
                taken.insert(account, bytes - held);
            }
        }
    }

    /// The accounts that it counts for, with their limits.
    fn accounts(&self) -> impl Iterator<Item = (Account, usize)> {
        let (clientele, limit) = (self.clientele, self.clientele.limit());
        let own = self.client.map(|client| ((clientele, Some(client)), limit / 2));
        own.into_iter().chain([((clientele, None), limit)])
    }
}

impl Drop for Room {
    fn drop(&mut self) {
        self.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_bodies_leave_room_for_small_ones_and_for_other_clients() {
        let rooms = Rooms::default();
        let fill = |clientele, client, bytes| {
            let one = || Some(rooms.open(clientele, client)).filter(|room| room.take(bytes, bytes / 4).is_ok());
            Vec::from_iter(std::iter::from_fn(one))
        };
        let held = [
            fill(Clientele::Others, Some(1), 8 << 20),
            fill(Clientele::Others, Some(2), 8 << 20),
            fill(Clientele::Others, Some(3), 8 << 20),
            fill(Clientele::Others, Some(1), 1 << 20),
            fill(Clientele::Operators, None, 8 << 20),
        ];
        assert_eq!(held.each_ref().map(Vec::len), [6, 6, 0, 16, 24]);
        drop(held);
        assert!(rooms.taken().is_empty());
    }
}
