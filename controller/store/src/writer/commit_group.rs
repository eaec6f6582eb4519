//! Commits changes that are finished at the same time together: to wait for the disk, and to read what has changed, takes
//! as long for many changes as for one.
//!
//! Writers take turns in one transaction of the database. The first to finish leaves the transaction to the writers that
//! wait already, and queues again behind them, to commit for all. Callers hear of success after the commit.

use std::sync::Arc;

use fleet::{CacheWriter, PoolChange};
use tokio::sync::{Mutex, OwnedMutexGuard, oneshot};

use super::{in_use::Changes, touched::Touched};
use crate::{error::Result, logins::Logins, sql::SharedTransaction};

/// Where writers queue.
pub(crate) type WriterQueue = Arc<Mutex<Option<CommitGroup>>>;

/// The permit of one writer, which finds the transaction of those before it.
pub(crate) type WritePermit = OwnedMutexGuard<Option<CommitGroup>>;

/// Writers in one transaction at most. PostgreSQL becomes slow with more than 64 savepoints.
const MAX_WRITERS: usize = 60;

/// A transaction of the database in which several writers work, one after the other.
#[derive(Debug)]
pub(crate) struct CommitGroup {
    /// Rolled back before the next transaction can begin, so it stands before `connection`.
    pub(super) finished: Finished,
    /// Where to tell the finished writers how the commit went.
    pub(super) callers: Vec<oneshot::Sender<Result<()>>>,
    /// The addresses and numbers that each of them has claimed or released.
    pub(super) held: Vec<Vec<PoolChange>>,
    pub(super) connection: Box<SharedTransaction>,
    pub(super) cache: Arc<CacheWriter>,
    /// False if all its writers have only confirmed what they read.
    pub(super) has_changes: bool,
    /// Whether somebody queues to commit it.
    pub(super) is_awaited: bool,
    /// Whether a cut-off has joined it. Its commit then waits for no other kind of writer.
    pub(super) has_cut_off: bool,
}

impl CommitGroup {
    /// Whether another writer can join it.
    pub(super) fn has_room(&self) -> bool {
        (1..MAX_WRITERS).contains(&self.callers.len())
    }
}

/// What writers have changed.
#[derive(Debug)]
pub(crate) struct Finished {
    pub(crate) in_use: Changes,
    pub(crate) touched: Touched,
    /// Changed logins as they were before. The new ones are on disk already.
    pub(crate) former_logins: Logins,
    /// Whether work orders have changed, which others wait for.
    pub(crate) changes_work: bool,
}

impl Finished {
    pub(super) fn append(&mut self, other: Self) {
        self.in_use.append(other.in_use);
        self.touched.append(other.touched);
        for (machine, login) in other.former_logins {
            self.former_logins.entry(machine).or_insert(login);
        }
        self.changes_work |= other.changes_work;
    }
}
