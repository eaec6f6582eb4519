//! Whether the database can be written, for health checks and background work.

use std::time::Duration;

use tokio::sync::watch;

use crate::{
    error::{Result, StoreError, failed},
    writer::Store,
};

/// Within this time after a commit, no trial write is needed.
const FRESH: Duration = Duration::from_secs(5);
/// Time limit for a trial write.
const TRIAL_TIMEOUT: Duration = Duration::from_secs(5);
/// Site note that trial writes change.
const TRIAL: &str = "written_at";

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
        // It would fill an emptied file in part, which then looks whole.
        self.writing().still_there()?;
        let done = sqlx::query("PRAGMA wal_checkpoint(PASSIVE)").execute(&self.readers).await;
        done.map(drop).map_err(failed("copying the log to the database"))
    }

    async fn try_to_write(&self) -> Result<()> {
        let mut tx = self.write().await?;
        tx.put_site_note(TRIAL, &types::Timestamp::now().to_string()).await?;
        tx.note_clock_reading().await?;
        tx.commit_notes().await
    }
}
