//! Counts statements and the rows that they return: what a call costs the database, on any machine. A simulation can
//! interfere with them here.

use std::sync::{
    Arc, OnceLock,
    atomic::{AtomicU64, Ordering},
};

use futures_util::{StreamExt as _, TryStreamExt as _, future::BoxFuture, stream};
use sqlx::{
    Any, Either, Error, Execute, Executor as _, Transaction,
    any::{AnyQueryResult, AnyRow},
};

use super::{
    interference::{CommitFate, Interference, lost},
    lost_answers::AnswerWatch,
};

/// Work of a database since it was opened.
#[derive(Debug, Default)]
pub struct DatabaseLoad {
    statements: AtomicU64,
    rows: AtomicU64,
    commits: AtomicU64,
    differences: AtomicU64,
    /// Only in simulations.
    pub(crate) interference: OnceLock<Arc<dyn Interference>>,
}

impl DatabaseLoad {
    /// Statements, without those that begin and end transactions.
    #[must_use]
    pub fn statements(&self) -> u64 {
        self.statements.load(Ordering::Relaxed)
    }

    /// Commits of changes: fewer than changes, as those of several callers are committed together.
    #[must_use]
    pub fn commits(&self) -> u64 {
        self.commits.load(Ordering::Relaxed)
    }

    /// Rows that statements returned.
    #[must_use]
    pub fn rows(&self) -> u64 {
        self.rows.load(Ordering::Relaxed)
    }

    /// Hosts that were found to differ in memory from the database.
    #[must_use]
    pub fn differences(&self) -> u64 {
        self.differences.load(Ordering::Relaxed)
    }

    pub(crate) fn count_difference(&self) {
        self.differences.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a statement. False if it is not to reach the database.
    fn count(&self) -> bool {
        self.statements.fetch_add(1, Ordering::Relaxed);
        self.interference.get().is_none_or(|interference| interference.statement())
    }
}

/// What a statement returns: rows, and how many it has changed.
pub(crate) type RowStream<'e> = stream::BoxStream<'e, Result<Either<AnyQueryResult, AnyRow>, Error>>;

/// A transaction whose statements are counted.
#[derive(Debug)]
pub(crate) struct Counted {
    pub(crate) inner: Transaction<'static, Any>,
    pub(crate) load: Arc<DatabaseLoad>,
    pub(crate) answers: AnswerWatch,
}

impl Counted {
    pub(crate) fn fetch_many<'e, 'q: 'e>(&'e mut self, query: impl 'q + Execute<'q, Any>) -> RowStream<'e> {
        let Self { inner, load, answers } = self;
        if !load.count() {
            return stream::iter([Err(lost())]).boxed();
        }
        let count = |answer: &Either<AnyQueryResult, AnyRow>| {
            _ = load.rows.fetch_add(answer.is_right().into(), Ordering::Relaxed)
        };
        answers.wait_for_each(inner.fetch_many(query)).inspect_ok(count).boxed()
    }

    pub(crate) async fn fetch_optional<'q>(
        &mut self,
        query: impl 'q + Execute<'q, Any>,
    ) -> Result<Option<AnyRow>, Error> {
        self.load.count().then_some(()).ok_or_else(lost)?;
        let row = self.answers.wait(self.inner.fetch_optional(query)).await?;
        self.load.rows.fetch_add(row.is_some().into(), Ordering::Relaxed);
        Ok(row)
    }

    pub(crate) fn execute<'e, 'q: 'e>(
        &'e mut self,
        query: impl 'q + Execute<'q, Any>,
    ) -> BoxFuture<'e, Result<AnyQueryResult, Error>> {
        if self.load.count() {
            Box::pin(self.answers.wait(self.inner.execute(query)))
        } else {
            Box::pin(async { Err(lost()) })
        }
    }

    pub(crate) async fn commit(self) -> Result<(), Error> {
        match self.load.interference.get().map(|interference| interference.commit()) {
            None | Some(CommitFate::Answered) => self.answers.wait(Box::pin(self.inner.commit())).await?,
            Some(CommitFate::Refused) => return Err(lost()),
            Some(CommitFate::Unanswered) => {
                self.answers.wait(Box::pin(self.inner.commit())).await?;
                return Err(lost());
            }
        }
        self.load.commits.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }
}
