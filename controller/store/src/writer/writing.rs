//! Whether the database can be written: recorded at each commit, for health and metrics.

use std::{
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Instant,
};

use tokio::sync::watch;

use super::{audit_budget::AuditBudgets, disk::Disk};
use crate::{error::Result, sql::DatabaseFile};

/// Results of writes to a database.
#[derive(Debug)]
pub struct Writing {
    file: Option<DatabaseFile>,
    failures: AtomicU64,
    changes: AtomicU64,
    pub(crate) disk: Disk,
    pub(crate) audit_budgets: AuditBudgets,
    last: Mutex<Last>,
    pub(crate) work: watch::Sender<()>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Last {
    pub(crate) worked: bool,
    pub(crate) at: Instant,
}

impl Writing {
    pub(crate) fn new(file: Option<DatabaseFile>) -> Self {
        Self {
            file,
            failures: AtomicU64::new(0),
            changes: AtomicU64::new(0),
            disk: Disk::default(),
            audit_budgets: AuditBudgets::default(),
            last: Mutex::new(Last { worked: true, at: Instant::now() }),
            work: watch::Sender::new(()),
        }
    }

    /// Records the result of a write. A write to a removed file counts as failed.
    pub(crate) fn noted<T>(&self, done: Result<T>) -> Result<T> {
        let done = done.and_then(|value| self.still_there().map(|()| value));
        self.note(done.is_ok());
        done
    }

    pub(crate) fn note(&self, worked: bool) {
        if !worked {
            self.failures.fetch_add(1, Ordering::Relaxed);
        }
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Last { worked, at: Instant::now() };
    }

    /// Records only failures: a transaction that has begun has not written anything yet.
    pub(crate) fn noted_if_failed<T>(&self, done: Result<T>) -> Result<T> {
        if done.is_err() {
            self.note(false);
        }
        done
    }

    pub(crate) fn last(&self) -> Last {
        *self.last.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn still_there(&self) -> Result<()> {
        self.file.as_ref().map_or(Ok(()), DatabaseFile::check)
    }

    /// Whether the last write succeeded.
    pub fn works(&self) -> bool {
        self.last().worked
    }

    /// Notifies those who wait for changes of work orders.
    pub(crate) fn work_changed(&self) {
        self.work.send_replace(());
    }

    pub(super) fn count_change(&self) {
        self.changes.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns how many writers have left a change of the site to be committed. The store's own notes do not count.
    pub fn changes(&self) -> u64 {
        self.changes.load(Ordering::Relaxed)
    }

    /// Number of failed writes since the start.
    pub fn failures(&self) -> u64 {
        self.failures.load(Ordering::Relaxed)
    }
}
