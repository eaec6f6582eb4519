//! Copies an SQLite database aside before it is migrated, since older releases cannot use it afterwards.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Instant,
};

use super::{backup::snapshot, first_release};
use crate::{
    error::{Result, StoreError},
    leader::lock_file,
    sql::with_ending,
    writer::Store,
};

impl Store {
    /// Waits for a controller of any release that is stopping to let go of an SQLite file.
    ///
    /// # Errors
    /// If it goes on working.
    pub async fn wait_until_unused(path: &Path) -> Result<()> {
        for file in [path.to_owned(), first_release::lock_file_of(path)].iter().filter(|file| file.exists()) {
            lock_file(file, Instant::now(), &format!("sqlite:{}", path.display())).await?;
        }
        Ok(())
    }

    /// Copies a database to `FILE.schema-N`, and returns that path. `schema` is the number of its last migration.
    ///
    /// # Errors
    /// If a controller works on it, or the copy cannot be written.
    pub async fn copy_before_migration(path: &Path, schema: usize) -> Result<PathBuf> {
        let url = format!("sqlite:{}", path.display());
        let _lock = lock_file(path, Instant::now(), &url).await?;
        let copy = with_ending(path, &format!(".schema-{schema}"));
        let partial = with_ending(&copy, ".new");
        // A start that was killed may have left it.
        let _ = fs::remove_file(&partial);
        let copied = snapshot(path, &partial).await.map_err(|error| error.to_string());
        let copied = copied.and_then(|()| fs::rename(&partial, &copy).map_err(|error| error.to_string()));
        // Gone unless the copy failed.
        let _ = fs::remove_file(&partial);
        let fault = |error| format!("it is not migrated, since it cannot be copied to {}: {error}", copy.display());
        copied.map_err(|error| StoreError::Open { fault: fault(error), url })?;
        Ok(copy)
    }
}
