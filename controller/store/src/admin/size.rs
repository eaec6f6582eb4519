//! The room that a database takes, and the room that is kept for it.

use std::{io, path::PathBuf};

use crate::{
    error::{Result, failed},
    sql::{Row, with_ending},
    writer::{AuditBudgets, Backend, Disk, Store},
};

impl Store {
    /// Keeps room for quarantines and releases from now on, if the database is a file.
    ///
    /// # Errors
    /// If the disk is full already, or its file system cannot allocate in advance. Each commit tries again.
    pub fn keep_reserve(&self) -> io::Result<()> {
        self.file().map_or(Ok(()), |file| self.disk().keep_reserve(&file))
    }

    /// Returns what is known of the database's disk.
    #[must_use]
    pub fn disk(&self) -> &Disk {
        &self.writing.disk
    }

    /// Returns what tenants have added to the audit log lately.
    #[must_use]
    pub fn audit_budgets(&self) -> &AuditBudgets {
        &self.writing.audit_budgets
    }

    /// Returns the directory for exports. It is beside the login file, which a standby shares.
    #[must_use]
    pub fn export_directory(&self) -> Option<PathBuf> {
        self.credentials.path().map(|logins| logins.with_extension("exports"))
    }

    /// Returns the size of the database in bytes. That includes SQLite's log, which grows while another program reads.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn size(&self) -> Result<u64> {
        let query = sqlx::query(match self.backend {
            Backend::Sqlite => "SELECT page_count * page_size AS bytes FROM pragma_page_count(), pragma_page_size()",
            Backend::Postgres => "SELECT pg_database_size(current_database()) AS bytes",
        });
        let mut tx = self.read().await?;
        let row = query.fetch_one(&mut *tx.inner).await.map_err(failed("measuring the database"))?;
        let log = self.file().and_then(|file| with_ending(&file, "-wal").metadata().ok()).map_or(0, |log| log.len());
        Ok(Row(&row).number::<u64>("bytes")? + log)
    }
}
