//! Decides who may still write as the database's disk fills: tenants are refused first, and quarantines last.

use std::{
    io::{self, ErrorKind},
    path::Path,
    sync::{Mutex, MutexGuard, PoisonError},
};

use crate::{
    error::{Result, StoreError},
    sql::{LogReserve, Space},
};

/// A disk is low with less free space than this, and than a tenth of its size.
const LOW_BYTES: u64 = 256 << 20;

/// How much of the room that is kept for a full disk a transaction may use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Reserve {
    /// It is refused unless the reserve is whole.
    Nothing,
    /// It leaves half of the reserve to quarantines.
    Half,
    /// It is a quarantine.
    All,
}

/// The disk of an SQLite database. Nothing is known of a server's disk, and nothing is refused for it.
#[derive(Debug, Default)]
pub struct Disk(Mutex<Option<LogReserve>>);

impl Disk {
    pub(crate) fn keep_reserve(&self, database: &Path) -> io::Result<()> {
        self.reserve().insert(LogReserve::open(database)?).refill()
    }

    /// Returns the free bytes beside the reserve, if they are known.
    #[must_use]
    pub fn free_bytes(&self) -> Option<u64> {
        self.space().map(|space| space.free)
    }

    /// Returns the bytes that are kept for quarantines and releases now.
    #[must_use]
    pub fn reserved_bytes(&self) -> u64 {
        self.reserve().as_ref().map_or(0, LogReserve::left)
    }

    /// Returns true if the free space is left to operators and to the site itself.
    #[must_use]
    pub fn is_low(&self) -> bool {
        self.space().is_some_and(|space| space.free < LOW_BYTES.min(space.total / 10))
    }

    /// Refuses a commit that would use more of the reserve than it may.
    pub(crate) fn admit(&self, allowed: Reserve) -> Result<()> {
        let mut reserve = self.reserve();
        let Some(reserve) = reserve.as_mut() else { return Ok(()) };
        let is_full = match reserve.refill() {
            // Some file systems report no size at all.
            Ok(()) => reserve.space().is_ok_and(|space| space.free == 0 && space.total > 0),
            Err(error) => matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded),
        };
        let is_refused = match allowed {
            Reserve::Nothing => is_full,
            Reserve::Half => is_full && !reserve.has_half(),
            Reserve::All => false,
        };
        if is_refused {
            let fault = "its disk is full, and the last room is kept for quarantines".to_owned();
            return Err(StoreError::Unavailable { doing: "committing", fault });
        }
        Ok(())
    }

    fn space(&self) -> Option<Space> {
        self.reserve().as_ref()?.space().ok()
    }

    fn reserve(&self) -> MutexGuard<'_, Option<LogReserve>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
