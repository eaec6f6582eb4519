//! Begins transactions.

use std::sync::Arc;

use fleet::{CacheWriter, HostRecord, SiteCache};
use sqlx::AnyPool;

use super::{
    disk::Reserve,
    handle::{Backend, Replica, Store},
    in_use::Changes,
    touched::Touched,
    tx::{Tx, TxConnection, WriterGuard},
};
use crate::{
    error::{Result, failed},
    logins::Logins,
    sql::{AnswerWatch, Interference, SharedTransaction},
};

impl Store {
    /// Starts a transaction that may write. Writers of all processes are serialised, on any database, so what one reads
    /// stays true until it commits. Make no remote calls inside.
    ///
    /// What it reads can come from writers whose commit is still under way, together with its own. So answer success only
    /// after [`Tx::commit`], even if nothing had to be changed.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] if it does not get the lock in time.
    pub async fn write(&self) -> Result<Tx> {
        self.before_transaction().await;
        Ok(self.writer(self.guard(false).await?))
    }

    /// The same for frequent changes, whose rows are written together with those of other callers. So any later call, and
    /// the commit, can return the error of an earlier one.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] if it does not get the lock in time.
    pub async fn write_batched(&self) -> Result<Tx> {
        let mut tx = self.write().await?;
        tx.batch_rows();
        Ok(tx)
    }

    /// The same in a transaction of its own, with the site in memory as this transaction finds it.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] if it does not get the lock in time.
    pub async fn write_alone(&self) -> Result<(Tx, Arc<SiteCache>)> {
        self.before_transaction().await;
        let guard = self.guard(true).await?;
        let site = guard.cache().reader();
        Ok((self.writer(guard), site))
    }

    /// How a transaction begins that may write: with the savepoint of its first writer, to save a round trip.
    pub(crate) fn beginning(&self) -> &'static str {
        match self.backend {
            // A transaction that reads first and writes later could not wait for the lock.
            Backend::Sqlite => "BEGIN IMMEDIATE; SAVEPOINT writer",
            Backend::Postgres => BEGIN_ON_SERVER,
        }
    }

    fn writer(&self, guard: WriterGuard) -> Tx {
        let cache = Arc::clone(guard.cache());
        self.new_tx(TxConnection::Shared(guard), Some(cache))
    }

    /// A transaction on this connection that has changed nothing yet.
    pub(super) fn new_tx(&self, inner: TxConnection, cache: Option<Arc<CacheWriter>>) -> Tx {
        Tx {
            in_use: Changes::of(&self.in_use),
            inner,
            changes_work: false,
            credentials: Arc::clone(&self.credentials),
            pause: Arc::clone(&self.pause),
            declared: self.declared.clone(),
            logins: Logins::new(),
            touched: Touched::default(),
            what: String::new(),
            tenant_notices: Default::default(),
            hosts_changed_later: Vec::new(),
            author: None,
            reserve: Reserve::Nothing,
            cache,
        }
    }

    /// Starts a read-only transaction with a consistent snapshot of the database.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] if no connection becomes free in time.
    pub async fn read(&self) -> Result<Tx> {
        self.read_from(&self.readers).await
    }

    /// Has lists read from a replica.
    pub fn with_replica(self, replica: Option<Replica>) -> Self {
        Self { replica, ..self }
    }

    /// [`Store::read`] for what is only shown: from the replica if there is one that responds, so it can be a little
    /// behind.
    ///
    /// # Errors
    /// As for [`Store::read`].
    pub async fn read_for_list(&self) -> Result<Tx> {
        if let Some(Replica(replica)) = &self.replica {
            match self.read_from(replica).await {
                Ok(tx) => return Ok(tx),
                Err(error) => tracing::warn!(%error, "the read replica is unavailable: the primary is asked"),
            }
        }
        self.read().await
    }

    async fn read_from(&self, pool: &AnyPool) -> Result<Tx> {
        self.before_transaction().await;
        let begin = match self.backend {
            Backend::Sqlite => "BEGIN",
            Backend::Postgres => "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY",
        };
        let answers = AnswerWatch::of(pool);
        let inner =
            answers.wait(Box::pin(pool.begin_with(begin))).await.map_err(failed("starting a read transaction"))?;
        Ok(self.new_tx(TxConnection::Own(SharedTransaction::new(inner, answers, &self.load)), self.cache.load_full()))
    }

    /// Interferes with all transactions from now on. For simulations; only the first call has an effect.
    pub fn interfere(&self, interference: Arc<dyn Interference>) {
        let _ = self.load().interference.set(interference);
    }

    /// All hosts in any order, unless the site has to be read first. For simulations, which look after every step.
    #[must_use]
    pub fn hosts_in_memory(&self) -> Option<Vec<Arc<HostRecord>>> {
        self.cached_now().map(|site| site.all())
    }

    pub(crate) async fn before_transaction(&self) {
        if let Some(interference) = self.load().interference.get() {
            interference.before_transaction().await;
        }
    }
}

/// Takes the advisory lock that serialises writers of a PostgreSQL database.
macro_rules! lock_writers {
    () => {
        "SET LOCAL lock_timeout = '10s'; SELECT pg_advisory_xact_lock(7237117975334838630)"
    };
}

/// Writers find their rows by keys. Without being told so, PostgreSQL keeps the scans that it has planned for batches
/// while a table was empty.
pub(crate) const BEGIN_ON_SERVER: &str = concat!(
    "BEGIN; SET LOCAL enable_seqscan = off; SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off; ",
    "SET LOCAL jit = off; ",
    lock_writers!(),
    "; SAVEPOINT writer"
);

impl Tx {
    /// Lets its rows wait for those of other writers, as after [`Store::write_batched`]. Call it before the first write.
    pub fn batch_rows(&mut self) {
        self.inner.batch();
    }
}
