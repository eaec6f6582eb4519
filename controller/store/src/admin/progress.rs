//! Notices a database that was replaced with an older copy of itself, although nobody has said so.
//!
//! After its changes the database gets a mark, and then a file beside the login file gets the same. So the file is ahead
//! only of an older copy.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use types::Timestamp;

use crate::{
    error::{Result, StoreError},
    logins::{if_found, write_private},
    writer::{Author, Store, Tx},
};

/// Site note with the last mark: a time in microseconds that only grows.
const PROGRESS: &str = "progress";

impl Tx {
    async fn progress(&mut self) -> Result<u64> {
        Ok(self.site_note(PROGRESS).await?.and_then(|note| note.parse().ok()).unwrap_or_default())
    }

    /// Gives the database a new mark, which is above `least` and its former one.
    pub(super) async fn raise_progress(&mut self, least: u64) -> Result<u64> {
        let mark = least.max(self.progress().await?).saturating_add(1);
        self.put_site_note(PROGRESS, &mark.to_string()).await.map(|()| mark)
    }
}

impl Store {
    /// Marks the database and then the file, so that a copy from before now is known as one.
    ///
    /// # Errors
    /// If either cannot be written.
    pub async fn mark_progress(&self) -> Result<()> {
        let Some(file) = self.progress_file() else { return Ok(()) };
        let mut tx = self.write().await?;
        let mark = tx.raise_progress(Timestamp::now().micros()).await?;
        tx.note_clock_reading().await?;
        tx.commit_notes().await?;
        write_private(&file, format!("{mark}\n").as_bytes()).map_err(|error| fault(&file, &error))
    }

    /// If the database is older than the file says, pauses the site, suspends its API tokens, and returns true.
    /// For each start, before [`Store::load_pause`].
    ///
    /// # Errors
    /// If the database fails, or the file exists and cannot be read.
    pub async fn notice_old_copy(&self) -> Result<bool> {
        let Some(file) = self.progress_file() else { return Ok(false) };
        let text = if_found(fs::read(&file)).map_err(|error| fault(&file, &error))?.unwrap_or_default();
        let reached: u64 = String::from_utf8_lossy(&text).trim().parse().unwrap_or_default();
        if reached <= self.read().await?.progress().await? {
            return Ok(false);
        }
        let (mut tx, now) = (self.write().await?, Timestamp::now());
        // An empty database has an interlock of its own.
        let is_copy = tx.has_had_hosts().await?;
        tx.suspend_api_tokens().await?;
        if is_copy {
            tx.distrust_backup(now).await?;
            tx.set_author(Some(&Author::controller("nobody has run `sitectl restore`")));
            tx.describe("found that the database is an older copy, paused the site, and suspended its API tokens");
        } else {
            tx.note_lost_database().await?;
        }
        tx.raise_progress(reached).await?;
        tx.commit().await.map(|()| is_copy)
    }

    fn progress_file(&self) -> Option<PathBuf> {
        self.credentials.path().map(|logins| logins.with_extension("progress"))
    }
}

fn fault(file: &Path, error: &io::Error) -> StoreError {
    StoreError::Failed { doing: "keeping the mark of progress", fault: format!("{}: {error}", file.display()) }
}
