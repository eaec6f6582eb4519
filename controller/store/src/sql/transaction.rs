//! A transaction of the database in which writers take turns, and only a failed writer's changes are rolled back.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use futures_util::{StreamExt as _, TryFutureExt as _, TryStreamExt as _, future::BoxFuture};
use sqlx::{
    Any, Error, Execute, Executor, SqlStr, Transaction,
    any::{AnyRow, AnyStatement, AnyTypeInfo},
};

use super::{
    batch::{BatchRow, write_each, write_together},
    counted::{Counted, DatabaseLoad, RowStream},
    lost_answers::AnswerWatch,
};
use crate::error::{Result, StoreError, carried};

/// A writer's statements run behind a savepoint. A writer that only has [`BatchRow`]s can leave them waiting instead. They
/// are written together with those of others before the next statement of anybody, so that nobody reads anything older,
/// or before the commit. If the database refuses such a batch, it is repeated writer by writer.
#[derive(Debug)]
pub(crate) struct SharedTransaction {
    connection: Counted,
    state: WriteState,
    /// Whether a statement of the present writer has failed.
    has_failed: bool,
    /// Rows of the present writer that are not written yet; `None` if it writes them at once.
    own: Option<Vec<BatchRow>>,
    /// Those of finished writers, by their numbers.
    waiting: VecDeque<(usize, Vec<BatchRow>)>,
    /// Finished writers whose rows the database has refused.
    refused: BTreeMap<usize, StoreError>,
}

/// A caller can go away at any `await`, so this always says what the next one has to clean up.
#[derive(Debug)]
enum WriteState {
    /// What comes next can be rolled back: nothing was written since the last savepoint.
    Saved,
    /// All that was written is of finished writers.
    Finished,
    /// The present writer has run statements since the savepoint.
    Writing,
    /// What was written since the savepoint has to be rolled back.
    NeedsRollback,
    /// The transaction cannot be committed.
    Lost(StoreError),
}

impl SharedTransaction {
    /// In a box, so that statements run on `&mut *tx.inner` as they do without it.
    pub(crate) fn new(inner: Transaction<'static, Any>, answers: AnswerWatch, load: &Arc<DatabaseLoad>) -> Box<Self> {
        let connection = Counted { inner, load: Arc::clone(load), answers };
        let (waiting, refused) = Default::default();
        Box::new(Self { connection, state: WriteState::Saved, has_failed: false, own: None, waiting, refused })
    }

    /// Whether a statement has failed. PostgreSQL then refuses all others, and a commit rolls everything back silently.
    pub(crate) fn has_failed(&self) -> bool {
        self.has_failed
    }

    /// Has statements counted there from now on. Returns where they were counted.
    #[cfg(debug_assertions)]
    pub(crate) fn count_in(&mut self, load: Arc<DatabaseLoad>) -> Arc<DatabaseLoad> {
        std::mem::replace(&mut self.connection.load, load)
    }

    /// Lets the present writer's rows wait, until it runs a statement.
    pub(crate) fn batch(&mut self) {
        self.own = Some(Vec::new());
    }

    pub(crate) fn is_batching(&self) -> bool {
        self.own.is_some()
    }

    /// Writes a row, now or in a batch.
    pub(crate) async fn write(&mut self, row: BatchRow) -> Result<()> {
        if let Some(own) = &mut self.own {
            own.push(row);
            return Ok(());
        }
        self.catch_up().await?;
        let done = write_each(&mut self.connection, &[row]).await;
        self.has_failed |= matches!(done, Err(StoreError::Failed { .. } | StoreError::Unavailable { .. }));
        done
    }

    /// Writes many rows of the present writer now, with few statements. No two of one statement may have the same key.
    pub(crate) async fn write_all(&mut self, rows: &[BatchRow]) -> Result<()> {
        self.catch_up().await?;
        let done = write_together(&mut self.connection, rows.iter().collect()).await;
        self.has_failed |= done.is_err();
        done
    }

    /// Writes all that waits, so that the present writer can run statements.
    pub(crate) async fn catch_up(&mut self) -> Result<()> {
        if let WriteState::Writing = self.state {
            return Ok(());
        }
        let had_failed = std::mem::replace(&mut self.has_failed, true);
        // In a box, or every statement would carry room for this.
        Box::pin(self.write_waiting()).await?;
        self.save().await?;
        self.state = WriteState::Writing;
        write_each(&mut self.connection, &self.own.take().unwrap_or_default()).await?;
        self.has_failed = had_failed;
        Ok(())
    }

    /// Keeps the changes of the present writer, which has this number.
    pub(crate) fn finish(&mut self, writer: usize) {
        self.waiting.extend(self.own.take().filter(|rows| !rows.is_empty()).map(|rows| (writer, rows)));
        if let WriteState::Writing = self.state {
            self.state = WriteState::Finished;
        }
    }

    /// Whether there is nothing to roll back, so that [`Self::next_writer`] does not wait.
    pub(crate) fn is_clean(&self) -> bool {
        matches!(self.state, WriteState::Saved | WriteState::Finished)
    }

    /// Rolls back the changes of a writer that has not finished.
    pub(crate) async fn next_writer(&mut self) -> Result<()> {
        (self.own, self.has_failed) = (None, false);
        if self.is_clean() { Ok(()) } else { self.save().await }
    }

    /// Writes all that finished writers have left, and returns those that failed with it. Whoever commits is the only
    /// writer from then on.
    pub(crate) async fn close(&mut self) -> Result<BTreeMap<usize, StoreError>> {
        self.next_writer().await?;
        self.write_waiting().await?;
        self.state = WriteState::Writing;
        Ok(std::mem::take(&mut self.refused))
    }

    pub(crate) async fn commit(self) -> std::result::Result<(), Error> {
        self.connection.commit().await
    }

    /// Ends at a savepoint behind all that is finished. Both statements do no harm if they run twice.
    async fn save(&mut self) -> Result<()> {
        let statement = match &self.state {
            WriteState::Saved => return Ok(()),
            WriteState::Lost(error) => return Err(error.clone()),
            WriteState::Finished => "SAVEPOINT writer",
            WriteState::Writing | WriteState::NeedsRollback => "ROLLBACK TO writer",
        };
        if let Err(error) = self.connection.execute(sqlx::raw_sql(statement)).await {
            // A full disk can end the whole transaction. All can be repeated.
            return Err(self.lose(StoreError::Unavailable { doing: "using a savepoint", fault: error.to_string() }));
        }
        self.state = WriteState::Saved;
        Ok(())
    }

    fn lose(&mut self, error: StoreError) -> StoreError {
        self.state = WriteState::Lost(error.clone());
        error
    }

    async fn write_waiting(&mut self) -> Result<()> {
        let mut together = true;
        while !self.waiting.is_empty() {
            self.save().await?;
            self.state = WriteState::NeedsRollback;
            let (writers, done) = match self.waiting.front().filter(|_| !together) {
                Some((_, rows)) => (1, write_each(&mut self.connection, rows).await),
                None => {
                    let rows = self.waiting.iter().flat_map(|(_, rows)| rows).collect();
                    (self.waiting.len(), write_together(&mut self.connection, rows).await)
                }
            };
            match done {
                Ok(()) => {
                    self.waiting.drain(..writers);
                    self.state = WriteState::Finished;
                }
                Err(error @ StoreError::Unavailable { .. }) => return Err(self.lose(error)),
                Err(_) if together => together = false,
                Err(error) => {
                    self.refused.extend(self.waiting.pop_front().map(|(writer, _)| (writer, error)));
                    self.save().await?;
                }
            }
        }
        Ok(())
    }
}

type SqlFuture<'e, T> = BoxFuture<'e, std::result::Result<T, Error>>;

impl<'c> Executor<'c> for &'c mut SharedTransaction {
    type Database = Any;

    fn fetch_many<'e, 'q: 'e, E>(self, query: E) -> RowStream<'e>
    where
        'c: 'e,
        E: 'q + Execute<'q, Any>,
    {
        let answers = async move {
            self.catch_up().await.map_err(carried)?;
            let SharedTransaction { connection, has_failed, .. } = self;
            Ok(connection.fetch_many(query).inspect_err(move |_| *has_failed = true))
        };
        answers.try_flatten_stream().boxed()
    }

    fn fetch_optional<'e, 'q: 'e, E>(self, query: E) -> SqlFuture<'e, Option<AnyRow>>
    where
        'c: 'e,
        E: 'q + Execute<'q, Any>,
    {
        Box::pin(async move {
            self.catch_up().await.map_err(carried)?;
            self.connection.fetch_optional(query).await.inspect_err(|_| self.has_failed = true)
        })
    }

    fn prepare_with<'e>(self, sql: SqlStr, parameters: &'e [AnyTypeInfo]) -> SqlFuture<'e, AnyStatement>
    where
        'c: 'e,
    {
        self.connection.inner.prepare_with(sql, parameters)
    }
}
