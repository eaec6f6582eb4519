//! Whether the database can be written: recorded at each commit, for health and metrics.

use std::{
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use tokio::sync::watch;

use super::{Result, Store, StoreError, error::failed, file::DatabaseFile};

/// Results of writes to a database.
#[derive(Debug)]
pub struct Writing {
    file: Option<DatabaseFile>,
    failures: AtomicU64,
    last: Mutex<Last>,
    work: watch::Sender<()>,
}

#[derive(Debug, Clone, Copy)]
struct Last {
    worked: bool,
    at: Instant,
}

/// Within this time after a commit, no trial write is needed.
const FRESH: Duration = Duration::from_secs(5);
/// Time limit for a trial write.
const TRIAL_TIMEOUT: Duration = Duration::from_secs(5);
/// Site note that trial writes change.
const TRIAL: &str = "written_at";

impl Writing {
    pub(super) fn new(file: Option<DatabaseFile>) -> Self {
        Self {
            file,
            failures: AtomicU64::new(0),
            last: Mutex::new(Last { worked: true, at: Instant::now() }),
            work: watch::Sender::new(()),
        }
    }

    /// Records the result of a write. A write to a removed file counts as failed.
    pub(super) fn noted<T>(&self, done: Result<T>) -> Result<T> {
        let done = done.and_then(|value| self.still_there().map(|()| value));
        self.note(done.is_ok());
        done
    }

    fn note(&self, worked: bool) {
        if !worked {
            self.failures.fetch_add(1, Ordering::Relaxed);
        }
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Last { worked, at: Instant::now() };
    }

    /// Records only failures: a transaction that has begun has not written anything yet.
    pub(super) fn noted_if_failed<T>(&self, done: Result<T>) -> Result<T> {
        if done.is_err() {
            self.note(false);
        }
        done
    }

    fn last(&self) -> Last {
        *self.last.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn still_there(&self) -> Result<()> {
        self.file.as_ref().map_or(Ok(()), DatabaseFile::check)
    }

    /// Whether the last write succeeded.
    pub fn works(&self) -> bool {
        self.last().worked
    }

    /// Notifies those who wait for changes of work orders.
    pub(super) fn work_changed(&self) {
        self.work.send_replace(());
    }

    /// Number of failed writes since the start.
    pub fn failures(&self) -> u64 {
        self.failures.load(Ordering::Relaxed)
    }
}

impl Store {
    /// Whether background work can expect to write: this controller leads, the database works, and the site is not paused.
    pub fn takes_changes(&self) -> bool {
        self.lead().is_held() && self.writing().works() && self.paused_since().is_none()
    }

    /// Notified of each commit that changes work orders, from now on.
    pub fn work_changes(&self) -> watch::Receiver<()> {
        self.writing().work.subscribe()
    }

    /// Whether the database can be written now: known from the last commit, or tried if that failed or is too old.
    ///
    /// # Errors
    /// [`StoreError::Gone`] if the database's file was removed or replaced. Any other failure returns `false`.
    pub async fn can_be_written(&self) -> Result<bool> {
        self.writing().still_there()?;
        let last = self.writing().last();
        if last.worked && last.at.elapsed() < FRESH {
            return Ok(true);
        }
        let tried = tokio::time::timeout(TRIAL_TIMEOUT, self.try_to_write()).await;
        match tried {
            Ok(Err(gone @ StoreError::Gone { .. })) => Err(gone),
            Ok(Err(fault)) => {
                // A statement can fail before there is anything to commit.
                self.writing().note(false);
                tracing::warn!(%fault, "the database cannot be written");
                Ok(false)
            }
            Ok(Ok(())) => Ok(true),
            Err(_) => {
                self.writing().note(false);
                tracing::warn!("the database cannot be written: it does not respond");
                Ok(false)
            }
        }
    }

    /// Copies SQLite's log to the database's file, as far as that holds up no writer or reader.
    ///
    /// # Errors
    /// If the database fails; the log then stays as it is.
    pub async fn checkpoint(&self) -> Result<()> {
        let done = sqlx::query("PRAGMA wal_checkpoint(PASSIVE)").execute(&self.readers).await;
        done.map(drop).map_err(failed("copying the log to the database"))
    }

    async fn try_to_write(&self) -> Result<()> {
        let mut tx = self.write().await?;
        tx.put_site_note(TRIAL, &crate::Timestamp::now().to_string()).await?;
        tx.commit().await
    }
}
