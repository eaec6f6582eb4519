//! Copies an SQLite database that is in use, with the logins of its BMCs, and puts such a copy back. For `sitectl`.

use std::{
    fs::{self, File, TryLockError},
    io,
    path::{Path, PathBuf},
};

use fleet::{Config, config::without_passwords};
use sqlx::{AnyConnection, Connection as _};
use types::Timestamp;

use super::{
    backup_files::{
        BackupError, Copied, DATABASE, LOGINS, NewBackup, at, create_private, give_to_owner_of_directory, mark,
        site_in, sync_beside,
    },
    backup_logins::{Merge, copy_checked},
    first_release,
    last_backup::note_backup,
};
use crate::{
    leader::lost_since,
    sql::{ENDINGS, Row, with_ending},
    writer::Store,
};

/// Copies the site as it is at one moment into a new directory, which exists only once it is complete and verified.
///
/// # Errors
/// If the directory exists, the database is not an SQLite file or cannot be copied, or the login file is damaged or lacks
/// passwords that were changed.
pub async fn back_up(config: &Config, directory: &Path) -> Result<Copied, BackupError> {
    let (database, login_file) = files_of(config)?;
    site_in(&url(&database)).await?;
    let backup = NewBackup::begin(directory)?;
    let copy = backup.partial.join(DATABASE);
    snapshot(&database, &copy).await?;
    verify(&copy).await?;
    let site = site_in(&url(&copy)).await?;
    // After the database: logins are written before their rows, so no row is without its login.
    let logins = copy_checked(&login_file, site.login_generation, &backup.partial.join(LOGINS))?;
    backup.finish()?;
    Ok(Copied { hosts: site.hosts, logins, warning: note_backup(&login_file), ..Copied::default() })
}

/// Reads every page of a copy, and compares its tables with their indexes.
async fn verify(copy: &Path) -> Result<(), BackupError> {
    let mut connection = AnyConnection::connect(&format!("{}?mode=ro", url(copy))).await.map_err(at(copy))?;
    let verdict = sqlx::query_scalar::<_, String>("PRAGMA integrity_check(1)").fetch_one(&mut connection).await;
    connection.close().await.map_err(at(copy))?;
    match verdict.map_err(at(copy))?.as_str() {
        "ok" => Ok(()),
        damage => Err(at(copy)(format!("the copy is damaged: {damage}"))),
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
    let _locks = (lock(&database)?, lock(&first_release::lock_file_of(&database))?);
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

/// The files of the database and of the logins.
pub(super) fn files_of(config: &Config) -> Result<(PathBuf, PathBuf), BackupError> {
    let path = config.database.strip_prefix("sqlite:").filter(|path| *path != ":memory:");
    let path = Path::new(path.ok_or_else(|| BackupError::NoFile(without_passwords(&config.database)))?);
    Ok((path.to_owned(), config.bmc.login_file.clone().unwrap_or_else(|| path.with_added_extension("logins"))))
}

pub(crate) fn url(file: &Path) -> String {
    format!("sqlite:{}", file.display())
}

/// Copies a database within one read transaction, which holds up no writer.
pub(crate) async fn snapshot(from: &Path, to: &Path) -> Result<(), BackupError> {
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
