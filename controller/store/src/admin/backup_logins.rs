//! The login file's part in backup and restore, also for databases that are copied by other means. For `sitectl`.

use std::{
    fs,
    os::unix::fs::{MetadataExt as _, lchown},
    path::{Path, PathBuf},
};

use fleet::Config;
use types::Timestamp;

use super::{
    backup_files::{BackupError, Copied, LOGINS, NewBackup, at, directory_of, mark, site_in},
    last_backup::note_backup,
};
use crate::{
    leader::{check_login_file, generation_of, login_file_of},
    logins::{Logins, if_found, merge, parse, text_of, write_private},
    writer::{Author, Store},
};

/// Copies only the logins into a new directory. Call it after the database was copied.
///
/// # Errors
/// If the directory exists, or the login file is damaged or lacks passwords that were changed.
pub async fn back_up_logins(config: &Config, directory: &Path) -> Result<Copied, BackupError> {
    let (site, file) = (site_in(&config.database).await?, file_of(config)?);
    let backup = NewBackup::begin(directory)?;
    let copy = backup.partial.join(LOGINS);
    let logins = copy_checked(&file, site.login_generation, &copy)?;
    if !logins {
        write_private(&copy, b"{}\n").map_err(at(&copy))?;
    }
    backup.finish()?;
    Ok(Copied { hosts: site.hosts, logins, warning: note_backup(&file), ..Copied::default() })
}

/// Merges the logins of a backup, or of a copy of the login file, into the login file. The site is not paused.
///
/// # Errors
/// If a controller runs or the copy is damaged; then nothing has changed. Also if passwords are still missing afterwards.
pub async fn restore_logins(config: &Config, saved: &Path, who: &str, reason: &str) -> Result<Copied, BackupError> {
    site_in(&config.database).await?;
    let (store, lock) = Store::open_to_restore(&config.database).await?;
    let done = async {
        let copied = bring_back(config, Some(saved))?;
        let mut tx = store.write().await?;
        tx.describe(format!("restored the logins of BMCs from {}", saved.display()));
        tx.set_author(Some(&Author { name: who.to_owned(), reason: reason.to_owned(), ..Author::default() }));
        tx.commit().await?;
        Ok::<_, BackupError>(copied)
    };
    let done = done.await;
    store.close().await;
    drop(lock);
    check_restored(config, done?).await
}

/// Pauses the site in a database that was restored by other means, and merges `saved` logins into the login file.
///
/// # Errors
/// If a controller runs, or the database has no site. If the logins are damaged or lack passwords, the site is paused
/// all the same: it must not start without that.
pub async fn restore_external(
    config: &Config,
    saved: Option<&Path>,
    who: &str,
    reason: &str,
) -> Result<Copied, BackupError> {
    site_in(&config.database).await?;
    let (store, lock) = Store::open_to_restore(&config.database).await?;
    let marked = mark(&store, "restored the database".to_owned(), who, reason).await;
    let done = marked.map(|()| bring_back(config, saved));
    store.close().await;
    drop(lock);
    let paused = |error| BackupError::PausedWithoutLogins(Box::new(error));
    check_restored(config, done?.map_err(paused)?).await.map_err(paused)
}

fn bring_back(config: &Config, saved: Option<&Path>) -> Result<Copied, BackupError> {
    if saved.is_none() && login_file_of(&config.database, config.bmc.login_file.as_deref()).is_none() {
        return Ok(Copied::default());
    }
    let saved = saved.map(|saved| if saved.is_dir() { saved.join(LOGINS) } else { saved.to_owned() });
    Merge::of(&file_of(config)?, saved.as_deref())?.write()
}

/// Fails if a controller would not start with the login file, unless that is accepted.
async fn check_restored(config: &Config, copied: Copied) -> Result<Copied, BackupError> {
    let site = site_in(&config.database).await?;
    let file = login_file_of(&config.database, config.bmc.login_file.as_deref());
    match check_login_file(file.as_deref(), site.login_generation).err() {
        Some(fault) if !config.accept_lost_logins => Err(at(&file_of(config)?)(fault)),
        warning => Ok(Copied { hosts: site.hosts, warning, ..copied }),
    }
}

fn file_of(config: &Config) -> Result<PathBuf, BackupError> {
    let file = login_file_of(&config.database, config.bmc.login_file.as_deref());
    file.ok_or_else(|| at(Path::new("bmc.login_file"))("it is not set"))
}

/// Copies a login file that fits a database of this generation, and returns whether there are logins.
pub(crate) fn copy_checked(file: &Path, generation: u64, to: &Path) -> Result<bool, BackupError> {
    let Some(text) = check_login_file(Some(file), generation).map_err(at(file))? else { return Ok(false) };
    write_private(to, &text).map_err(at(to))?;
    Ok(true)
}

/// What a restore will make of the login file.
pub(crate) struct Merge {
    file: PathBuf,
    generation: u64,
    /// The new text, unless the file stays as it is.
    text: Option<Vec<u8>>,
    /// The present text, which can be damaged.
    present: Vec<u8>,
    /// Whether anything is taken from the backup.
    takes_saved: bool,
}

impl Merge {
    /// Reads both files, and changes nothing.
    pub(crate) fn of(file: &Path, saved: Option<&Path>) -> Result<Self, BackupError> {
        let (saved_text, saved) = saved.map(read_saved).transpose()?.unwrap_or_default();
        let present = if_found(fs::read(file)).map_err(at(file))?.unwrap_or_default();
        let known = parse(&present).map(|parsed| parsed.logins);
        let (is_damaged, known) = (known.is_err(), known.unwrap_or_default());
        let all = merge(&known, &saved);
        let takes_saved = all != known;
        let text = match (takes_saved, known.is_empty()) {
            (true, true) => Some(saved_text),
            (false, _) if !is_damaged => None,
            _ => Some(text_of(&all).map_err(at(file))?),
        };
        Ok(Self { file: file.to_owned(), generation: generation_of(&all), text, present, takes_saved })
    }

    /// Whether the result has all passwords up to this generation.
    pub(crate) fn has(&self, generation: u64) -> bool {
        self.generation >= generation
    }

    /// Replaces the file, and keeps the former one beside it.
    pub(crate) fn write(self) -> Result<Copied, BackupError> {
        let mut former_logins = None;
        if let Some(text) = &self.text {
            if !self.present.is_empty() {
                let aside = self.file.with_added_extension(format!("before-restore-{}", Timestamp::now().micros()));
                write_private(&aside, &self.present).map_err(at(&aside))?;
                former_logins = Some(aside);
            }
            write_private(&self.file, text).map_err(at(&self.file))?;
        }
        take_from_root(&self.file)?;
        take_from_root(&self.file.with_added_extension("leader"))?;
        Ok(Copied { logins: self.takes_saved, former_logins, ..Copied::default() })
    }
}

fn read_saved(file: &Path) -> Result<(Vec<u8>, Logins), BackupError> {
    let text = fs::read(file).map_err(at(file))?;
    let damaged =
        |why: String| at(file)(format!("it is damaged ({why}): use another backup, or restore without this file"));
    if text.trim_ascii().is_empty() {
        return Err(damaged("it is empty".to_owned()));
    }
    let logins = parse(&text).map_err(|error| damaged(error.to_string()))?.logins;
    Ok((text, logins))
}

/// Gives what root has made, here or by hand, to the owner of its directory: the controller's user could not use it.
fn take_from_root(path: &Path) -> Result<(), BackupError> {
    let found = if_found(fs::symlink_metadata(path)).map_err(at(path))?;
    if !rustix::process::geteuid().is_root() || found.is_none_or(|found| found.uid() != 0) {
        return Ok(());
    }
    match fs::metadata(directory_of(path)).map_err(at(path))? {
        directory if directory.uid() == 0 => Ok(()),
        directory => lchown(path, Some(directory.uid()), Some(directory.gid())).map_err(at(path)),
    }
}
