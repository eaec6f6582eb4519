//! A transaction, as readers and writers hold it.

use std::{
    collections::BTreeMap,
    ops::{Deref, DerefMut},
    sync::Arc,
};

use fleet::CacheWriter;
use tokio::{
    runtime::Handle,
    sync::{OwnedMappedMutexGuard, oneshot},
};

use super::{
    author::Author,
    commit_group::{CommitGroup, Finished},
    disk::Reserve,
    handle::Store,
    in_use::Changes,
    pause::Pause,
    touched::Touched,
};
use crate::{
    error::Result,
    logins::{Credentials, Logins},
    sql::SharedTransaction,
};

/// A writer's place in the transaction. When it is dropped, it is the next writer's turn.
#[derive(Debug)]
pub(crate) struct WriterGuard {
    pub(super) group: OwnedMappedMutexGuard<Option<CommitGroup>, CommitGroup>,
    pub(super) store: Store,
}

impl WriterGuard {
    pub(crate) fn cache(&self) -> &Arc<CacheWriter> {
        &self.group.cache
    }

    /// What finished writers have changed since the last commit.
    pub(crate) fn touched_before(&self) -> &Touched {
        &self.group.finished.touched
    }

    /// Leaves the changes to be committed. The receiver hears how that went.
    pub(crate) fn finish(mut self, mut changes: Finished) -> oneshot::Receiver<Result<()>> {
        let (caller, answer) = oneshot::channel();
        let number = self.group.callers.len();
        self.group.connection.finish(number);
        self.group.held.push(std::mem::take(&mut changes.touched.held));
        self.group.finished.append(changes);
        self.group.callers.push(caller);
        answer
    }
}

impl Drop for WriterGuard {
    fn drop(&mut self) {
        if std::mem::replace(&mut self.group.is_awaited, true) {
            return;
        }
        if let Ok(runtime) = Handle::try_current() {
            let store = self.store.clone();
            runtime.spawn(async move {
                // Lets calls join that have arrived but not run yet: a commit for one takes nearly as long as for twenty.
                for _ in 0..2 {
                    tokio::task::yield_now().await;
                }
                let permit = Arc::clone(&store.queue).lock_owned().await;
                drop(store.commit_group(permit).await);
            });
        }
    }
}

impl Deref for WriterGuard {
    type Target = SharedTransaction;

    fn deref(&self) -> &SharedTransaction {
        &self.group.connection
    }
}

impl DerefMut for WriterGuard {
    fn deref_mut(&mut self) -> &mut SharedTransaction {
        &mut self.group.connection
    }
}

/// The transaction that a [`Tx`] works in.
#[derive(Debug)]
pub(crate) enum TxConnection {
    /// Only this one does: a reader, or whoever commits for all writers.
    Own(Box<SharedTransaction>),
    /// A writer, which has its turn.
    Shared(WriterGuard),
}

impl Deref for TxConnection {
    type Target = SharedTransaction;

    fn deref(&self) -> &SharedTransaction {
        match self {
            Self::Own(connection) => connection,
            Self::Shared(guard) => guard,
        }
    }
}

impl DerefMut for TxConnection {
    fn deref_mut(&mut self) -> &mut SharedTransaction {
        match self {
            Self::Own(connection) => connection,
            Self::Shared(guard) => guard,
        }
    }
}

/// A transaction. It is rolled back when dropped without [`Tx::commit`].
#[derive(Debug)]
pub struct Tx {
    /// Rolled back before the next writer has its turn, so it stands before `inner`.
    pub(crate) in_use: Changes,
    pub(crate) inner: TxConnection,
    /// Whether it changes work orders, which others wait for.
    pub(crate) changes_work: bool,
    pub(crate) credentials: Arc<Credentials>,
    pub(crate) pause: Arc<Pause>,
    pub(crate) declared: super::handle::DeclaredFindings,
    /// Changed logins.
    pub(crate) logins: Logins,
    pub(crate) touched: Touched,
    /// Description of the change, for its record.
    pub(crate) what: String,
    /// What the audit log of each affected tenant says of the change.
    pub(crate) tenant_notices: BTreeMap<String, String>,
    /// The audit log records the change for these hosts too, although later transactions change them.
    pub(crate) hosts_changed_later: Vec<proto::MachineId>,
    /// On whose behalf it changes the site.
    pub(crate) author: Option<Box<Author>>,
    /// `None` for a reader, if the site was not needed in memory yet.
    pub(crate) cache: Option<Arc<CacheWriter>>,
    pub(super) reserve: Reserve,
}

impl Tx {
    /// Lets it commit on a full disk, with the room that is kept for that.
    pub fn use_reserve(&mut self, reserve: Reserve) {
        self.reserve = reserve;
    }

    /// Returns the store of a writer, and `None` for a reader.
    pub(crate) fn store(&self) -> Option<&Store> {
        match &self.inner {
            TxConnection::Shared(guard) => Some(&guard.store),
            TxConnection::Own(_) => None,
        }
    }
}
