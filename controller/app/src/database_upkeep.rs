//! The drivers that write to the database, or beside it, what calls have left for later.

use std::time::Duration;

use store::{DirtyHosts, Store};

use crate::driver::{Needs, PassError, Schedule, StaticDriver};

/// Copies SQLite's log to the database's file while writers go on.
pub(crate) struct Checkpoint {
    store: Store,
    /// The count of commits at the last pass, and at the last copy.
    seen: u64,
    copied: u64,
}

impl Checkpoint {
    /// With so many commits between two passes, the log grows fast.
    const BUSY: u64 = 4;
    /// Otherwise so many are copied together, as most of them change the same pages.
    const COMMITS: u64 = 256;

    pub(crate) fn new(store: Store) -> Self {
        Self { seen: store.load().commits(), copied: 0, store }
    }
}

impl StaticDriver for Checkpoint {
    fn name(&self) -> &'static str {
        "checkpoint"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_millis(100))
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let commits = self.store.load().commits();
        if commits >= self.seen + Self::BUSY || commits >= self.copied + Self::COMMITS {
            self.copied = commits;
            self.store.checkpoint().await?;
        }
        self.seen = self.store.load().commits();
        Ok(())
    }
}

/// Rewrites the login file if it is removed or changed, while its passwords are still in memory.
pub(crate) struct LoginFile(pub(crate) Store);

impl StaticDriver for LoginFile {
    fn name(&self) -> &'static str {
        "logins"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_secs(1)).with_backoff(Duration::ZERO).with_needs(Needs::Lead)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let store = self.0.clone();
        let repaired = tokio::task::spawn_blocking(move || store.repair_login_file()).await;
        repaired.map_err(PassError::other)?.map_err(|error| {
            let risk = "changed passwords may be only in this process";
            PassError::other(format!("the login file cannot be rewritten, and {risk}: {error}"))
        })
    }
}

/// Marks how far the database has come, so that a start knows an older copy of it.
pub(crate) struct Progress {
    store: Store,
    /// The count of changes that the last mark covers.
    marked: Option<u64>,
}

impl Progress {
    pub(crate) fn new(store: Store) -> Self {
        Self { store, marked: None }
    }
}

impl StaticDriver for Progress {
    fn name(&self) -> &'static str {
        "progress"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_secs(1)).with_needs(Needs::Changes)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let changes = self.store.writing().changes();
        if self.marked != Some(changes) {
            self.store.mark_progress().await?;
            self.marked = Some(changes);
        }
        Ok(())
    }
}

/// At this interval, writes when DPUs last reported and when API tokens were last used, which calls record only in
/// memory, and compares a sample of hosts with the database.
pub(crate) struct Memory(pub(crate) Store, pub(crate) Duration);

impl StaticDriver for Memory {
    fn name(&self) -> &'static str {
        "memory"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(self.1).with_needs(Needs::Lead)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let (times, uses) = (self.0.write_report_times().await, self.0.write_token_uses().await);
        // What differs is logged and counted where it is found.
        let checked = self.0.check_cache().await;
        Ok(times.and(checked).and(uses)?)
    }
}

/// Gives instances their new versions, where a change of networks has touched too many to do it at once.
pub(crate) struct Renewals(pub(crate) Store, pub(crate) DirtyHosts);

impl StaticDriver for Renewals {
    fn name(&self) -> &'static str {
        "renewals"
    }

    fn schedule(&self) -> Schedule {
        // Each version costs a decision, and reports of its DPUs. Without a pause, these would take the time of all
        // other calls.
        Schedule::every(Duration::from_millis(100)).with_needs(Needs::Changes)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        Ok(self.0.renew_next_slice(&self.1).await?)
    }
}
