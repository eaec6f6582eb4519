//! What backups of both databases have in common: their directory, their errors, and the mark of a restore.

use std::{
    fmt::Display,
    fs::{self, File},
    os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, chown},
    path::{Path, PathBuf},
};

use fleet::config::without_passwords;
use types::Timestamp;

use super::inspect::Inspected;
use crate::{
    error::StoreError,
    sql::with_ending,
    writer::{Author, Store},
};

pub(crate) const LOGINS: &str = "bmc-logins.json";
/// This follows the name of a backup while it is written.
pub(super) const PARTIAL: &str = ".partial-";

/// Why a backup cannot be made or restored.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// It is no file.
    #[error(
        "database {0} is not an SQLite file: back PostgreSQL up with pg_dump and then `sitectl backup --external`, and \
         after pg_restore run `sitectl restore --external`"
    )]
    NoFile(String),
    /// The database, or the backup, is missing or empty.
    #[error("{0} has no site")]
    NoSite(String),
    /// A backup would replace another one.
    #[error("{0} exists already: name a new directory")]
    Exists(PathBuf),
    /// A controller runs.
    #[error("a controller works on {0}: stop it first")]
    InUse(PathBuf),
    /// A file cannot be read or written, or is damaged.
    #[error("cannot use {path}: {fault}")]
    File {
        /// Which one.
        path: PathBuf,
        /// Why.
        fault: String,
    },
    /// The database was restored, but the controller would not start with its login file.
    #[error("the site is paused, but its login file is not restored: {0}")]
    PausedWithoutLogins(Box<BackupError>),
    /// The database cannot be used.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// What a backup has, or a restore has done.
#[derive(Debug, Default, serde::Serialize)]
pub struct Copied {
    /// Hosts in the database.
    pub hosts: u64,
    /// Whether the logins of BMCs were copied.
    pub logins: bool,
    /// Where the database is that a restore has replaced.
    pub former: Option<PathBuf>,
    /// Where the login file is that a restore has replaced.
    pub former_logins: Option<PathBuf>,
    /// Says which passwords a restore could not bring back, or that a backup could not be noted.
    pub warning: Option<String>,
}

/// The directory of a backup while it is written. It is removed unless it is finished.
pub(crate) struct NewBackup {
    pub(crate) partial: PathBuf,
    directory: PathBuf,
}

impl NewBackup {
    pub(crate) fn begin(directory: &Path) -> Result<Self, BackupError> {
        // Without a slash at its end.
        let directory: PathBuf = directory.components().collect();
        if directory.exists() {
            return Err(BackupError::Exists(directory));
        }
        let partial = with_ending(&directory, &format!("{PARTIAL}{}", std::process::id()));
        fs::DirBuilder::new().mode(0o700).create(&partial).map_err(at(&directory))?;
        Ok(Self { partial, directory })
    }

    pub(crate) fn finish(self) -> Result<(), BackupError> {
        sync_beside(&self.partial.join(DATABASE))?;
        fs::rename(&self.partial, &self.directory).map_err(at(&self.directory))?;
        sync_beside(&self.directory)
    }
}

impl Drop for NewBackup {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.partial);
    }
}

pub(crate) async fn mark(store: &Store, what: String, who: &str, reason: &str) -> Result<(), StoreError> {
    let mut tx = store.write().await?;
    tx.mark_restored(Timestamp::now()).await?;
    tx.describe(what);
    tx.set_author(Some(&Author { name: who.to_owned(), reason: reason.to_owned(), ..Author::default() }));
    tx.commit().await
}

pub(crate) async fn site_in(url: &str) -> Result<Inspected, BackupError> {
    Store::inspect(url).await?.ok_or_else(|| BackupError::NoSite(without_passwords(url)))
}

pub(super) fn create_private(path: &Path) -> Result<File, BackupError> {
    fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path).map_err(at(path))
}

/// The controller's user could not open what root has restored.
pub(super) fn give_to_owner_of_directory(file: &Path) -> Result<(), BackupError> {
    if !rustix::process::geteuid().is_root() {
        return Ok(());
    }
    let directory = fs::metadata(directory_of(file)).map_err(at(file))?;
    chown(file, Some(directory.uid()), Some(directory.gid())).map_err(at(file))
}

/// Brings the name of a file to the disk.
pub(super) fn sync_beside(file: &Path) -> Result<(), BackupError> {
    File::open(directory_of(file)).and_then(|directory| directory.sync_all()).map_err(at(file))
}

pub(crate) fn directory_of(file: &Path) -> &Path {
    file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

pub(crate) fn at<E: Display>(path: &Path) -> impl Fn(E) -> BackupError {
    move |fault| BackupError::File { path: path.to_owned(), fault: fault.to_string() }
}

/// Files in the directory of a backup.
pub(crate) const DATABASE: &str = "site.db";
