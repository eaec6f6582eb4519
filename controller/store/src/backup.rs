//! Copies an SQLite database that is in use, with the logins of its BMCs, and puts such a copy back. For `sitectl`.

use std::{
    fmt::Display,
    fs::{self, File, TryLockError},
    io,
    os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, chown},
    path::{Path, PathBuf},
};

use sqlx::{AnyConnection, Connection as _};

use super::{
    Author, Inspected, Store, StoreError,
    backup_logins::{Merge, copy_checked, restore_external},
    file::{ENDINGS, with_ending},
    login_generation::lost_since,
    row::Row,
};
use crate::{Config, Timestamp, config::without_passwords};

/// Files in the directory of a backup.
const DATABASE: &str = "site.db";
pub(super) const LOGINS: &str = "bmc-logins.json";

/// Why a backup cannot be made or restored.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// It is no file.
    #[error(
        "database {0} is no SQLite file: back PostgreSQL up with pg_dump and then `sitectl backup --external`, and \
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
    /// Says which passwords a restore could not bring back.
    pub warning: Option<String>,
}

/// Copies the site as it is at one moment into a new directory, which exists only once it is complete.
///
/// # Errors
/// If the directory exists, the database is no SQLite file or cannot be copied, or the login file is damaged or lacks
/// passwords that were changed.
pub async fn back_up(config: &Config, directory: &Path) -> Result<Copied, BackupError> {
    let (database, logins) = files_of(config)?;
    site_in(&url(&database)).await?;
    let backup = NewBackup::begin(directory)?;
    let copy = backup.partial.join(DATABASE);
    snapshot(&database, &copy).await?;
    let site = site_in(&url(&copy)).await?;
    // After the database: logins are written before their rows, so no row is without its login.
    let logins = copy_checked(&logins, site.login_generation, &backup.partial.join(LOGINS))?;
    backup.finish()?;
    Ok(Copied { hosts: site.hosts, logins, ..Copied::default() })
}

/// The directory of a backup while it is written. It is removed unless it is finished.
pub(super) struct NewBackup {
    pub(super) partial: PathBuf,
    directory: PathBuf,
}

impl NewBackup {
    pub(super) fn begin(directory: &Path) -> Result<Self, BackupError> {
        // Without a slash at its end.
        let directory: PathBuf = directory.components().collect();
        if directory.exists() {
            return Err(BackupError::Exists(directory));
        }
        let partial = with_ending(&directory, &format!(".partial-{}", std::process::id()));
        fs::DirBuilder::new().mode(0o700).create(&partial).map_err(at(&directory))?;
        Ok(Self { partial, directory })
    }

    pub(super) fn finish(self) -> Result<(), BackupError> {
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

/// Replaces the database with that of a backup, in which the site is paused. The former one is kept beside it. The
/// backup's logins are merged into the login file: each machine gets its newest passwords.
///
/// # Errors
/// If a controller runs, the backup is damaged or of a newer release, or neither it nor the login file has the passwords
/// that were changed before it; then nothing has changed.
pub async fn restore(config: &Config, directory: &Path, who: &str, reason: &str) -> Result<Copied, BackupError> {
    let ((database, logins), saved) = (files_of(config)?, directory.join(DATABASE));
    let site = site_in(&url(&saved)).await?;
    // It may be damaged or missing.
    let last_change = site_in(&url(&database)).await.map_or(0, |present| present.login_generation);
    let _lock = lock(&database)?;
    let saved_logins = directory.join(LOGINS);
    let has_logins = saved_logins.try_exists().map_err(at(&saved_logins))?;
    let merge = Merge::of(&logins, has_logins.then_some(saved_logins.as_path()))?;
    if !merge.has(site.login_generation) && !config.accept_lost_logins {
        let lost = lost_since(site.login_generation);
        return Err(at(&saved_logins)(format!("{lost}: use another backup, or add --accept-lost-logins")));
    }
    let last_change = last_change.max(site.login_generation);
    let warning = (!merge.has(last_change)).then(|| lost_since(last_change));
    let next = with_ending(&database, ".restoring");
    let discard = || ENDINGS.into_iter().for_each(|ending| drop(fs::remove_file(with_ending(&next, ending))));
    discard();
    let prepared = async {
        // This reads every row, so it fails on a damaged file.
        snapshot(&saved, &next).await?;
        let store = Store::open_without_logins(&url(&next)).await?;
        let marked = mark(&store, format!("restored the backup {}", directory.display()), who, reason).await;
        store.close().await;
        marked?;
        settle(&next).await?;
        give_to_owner_of_directory(&next)?;
        merge.write()
    };
    let copied = prepared.await.inspect_err(|_| discard())?;
    let aside = with_ending(&database, &format!(".before-restore-{}", Timestamp::now().micros()));
    let former = database.exists().then(|| aside.clone());
    // Its log, too: SQLite would apply that to the restored file.
    for ending in ENDINGS.into_iter().filter(|ending| with_ending(&database, ending).exists()) {
        fs::rename(with_ending(&database, ending), with_ending(&aside, ending)).map_err(at(&database))?;
    }
    fs::rename(&next, &database).map_err(at(&database))?;
    discard();
    sync_beside(&database)?;
    Ok(Copied { hosts: site.hosts, former, warning, ..copied })
}

/// Pauses the site in a database that was restored by other means.
///
/// # Errors
/// As for [`restore_external`].
pub async fn note_restored(config: &Config, who: &str, reason: &str) -> Result<Copied, BackupError> {
    restore_external(config, None, who, reason).await
}

pub(super) async fn mark(store: &Store, what: String, who: &str, reason: &str) -> Result<(), StoreError> {
    let mut tx = store.write().await?;
    tx.mark_restored(Timestamp::now()).await?;
    tx.describe(what);
    tx.set_author(Some(&Author { name: who.to_owned(), reason: reason.to_owned(), ..Author::default() }));
    tx.commit().await
}

/// The files of the database and of the logins.
fn files_of(config: &Config) -> Result<(PathBuf, PathBuf), BackupError> {
    let path = config.database.strip_prefix("sqlite:").filter(|path| *path != ":memory:");
    let path = Path::new(path.ok_or_else(|| BackupError::NoFile(without_passwords(&config.database)))?);
    Ok((path.to_owned(), config.bmc.login_file.clone().unwrap_or_else(|| path.with_added_extension("logins"))))
}

fn url(file: &Path) -> String {
    format!("sqlite:{}", file.display())
}

pub(super) async fn site_in(url: &str) -> Result<Inspected, BackupError> {
    Store::inspect(url).await?.ok_or_else(|| BackupError::NoSite(without_passwords(url)))
}

/// Copies a database within one read transaction, which holds up no writer.
pub(super) async fn snapshot(from: &Path, to: &Path) -> Result<(), BackupError> {
    drop(create_private(to)?);
    let mut source = AnyConnection::connect(&format!("{}?mode=ro", url(from))).await.map_err(at(from))?;
    let copied = sqlx::query("VACUUM INTO $1").bind(to.display().to_string()).execute(&mut source).await;
    source.close().await.map_err(at(from))?;
    copied.map_err(|error| at(from)(format!("copying it to {} failed: {error}", to.display())))?;
    File::open(to).and_then(|file| file.sync_all()).map_err(at(to))
}

/// Makes sure that all of a closed database is in its one file, and none in its log.
async fn settle(database: &Path) -> Result<(), BackupError> {
    let mut connection = AnyConnection::connect(&url(database)).await.map_err(at(database))?;
    let done = sqlx::query("PRAGMA wal_checkpoint(TRUNCATE)").fetch_one(&mut connection).await;
    connection.close().await.map_err(at(database))?;
    match Row(&done.map_err(at(database))?).int("busy")? {
        0 => Ok(()),
        _ => Err(at(database)("another program has it open")),
    }
}

/// The lock that a controller holds on its database, if that exists.
fn lock(database: &Path) -> Result<Option<File>, BackupError> {
    let file = match File::open(database) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => file.map_err(at(database))?,
    };
    match file.try_lock() {
        Ok(()) => Ok(Some(file)),
        Err(TryLockError::WouldBlock) => Err(BackupError::InUse(database.to_owned())),
        Err(TryLockError::Error(error)) => Err(at(database)(error)),
    }
}

fn create_private(path: &Path) -> Result<File, BackupError> {
    fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path).map_err(at(path))
}

/// The controller's user could not open what root has restored.
fn give_to_owner_of_directory(file: &Path) -> Result<(), BackupError> {
    if !rustix::process::geteuid().is_root() {
        return Ok(());
    }
    let directory = fs::metadata(directory_of(file)).map_err(at(file))?;
    chown(file, Some(directory.uid()), Some(directory.gid())).map_err(at(file))
}

/// Brings the name of a file to the disk.
fn sync_beside(file: &Path) -> Result<(), BackupError> {
    File::open(directory_of(file)).and_then(|directory| directory.sync_all()).map_err(at(file))
}

pub(super) fn directory_of(file: &Path) -> &Path {
    file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

pub(super) fn at<E: Display>(path: &Path) -> impl Fn(E) -> BackupError {
    move |fault| BackupError::File { path: path.to_owned(), fault: fault.to_string() }
}
