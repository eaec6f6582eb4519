//! Copies an SQLite database aside before it is migrated, since older releases cannot use it afterwards.

use std::{
    fs,
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
    time::Instant,
};

use sqlx::{AnyConnection, Connection as _};

use super::{Result, Store, StoreError, file::with_ending, leader_lock::lock_file};

impl Store {
    /// Copies a database to `FILE.schema-N`, and returns that path. `schema` is the number of its last migration.
    ///
    /// # Errors
    /// If a controller works on it, or the copy cannot be written.
    pub(crate) async fn copy_before_migration(path: &Path, schema: usize) -> Result<PathBuf> {
        let url = format!("sqlite:{}", path.display());
        let _lock = lock_file(path, Instant::now(), &url).await?;
        let copy = with_ending(path, &format!(".schema-{schema}"));
        let partial = with_ending(&copy, ".new");
        let copied = write_copy(&url, &partial, &copy).await;
        // Gone unless the copy failed.
        let _ = fs::remove_file(&partial);
        let fault = |error| format!("it is not migrated, since it cannot be copied to {}: {error}", copy.display());
        copied.map_err(|error| StoreError::Open { fault: fault(error), url })?;
        Ok(copy)
    }
}

type Failure = Box<dyn std::error::Error + Send + Sync>;

async fn write_copy(url: &str, partial: &Path, copy: &Path) -> std::result::Result<(), Failure> {
    let file = fs::OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(partial)?;
    let mut source = AnyConnection::connect(&format!("{url}?mode=ro")).await?;
    let copied = sqlx::query("VACUUM INTO $1").bind(partial.display().to_string()).execute(&mut source).await;
    source.close().await?;
    copied?;
    file.sync_all()?;
    Ok(fs::rename(partial, copy)?)
}
