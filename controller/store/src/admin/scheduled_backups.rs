//! Keeps a directory of backups that are made on a schedule. What is due follows from the directory alone.
//!
//! **Invariant.** The newest backup is never removed, and neither is anything that the schedule has not made.
//!
//! **The failure that this prevents.** Backups beside the database could fill its disk, and stop the site. So older ones
//! give way to the database, and a new one is made only if it leaves room.

use std::{
    fs,
    os::unix::fs::{DirBuilderExt as _, MetadataExt as _},
    path::{Path, PathBuf},
};

use fleet::Config;
use types::Timestamp;

use super::{
    backup::{back_up, files_of},
    backup_files::{BackupError, PARTIAL, at, directory_of},
    last_backup::age_of,
};
use crate::sql::{ENDINGS, with_ending};

/// The names of scheduled backups begin with this, and go on with a number that rises even if the clock goes back.
const PREFIX: &str = "scheduled-";
/// Backups leave this much room for the database to grow, or a fifth of a smaller disk.
const SPARE_BYTES: u64 = 1 << 30;

/// Makes a backup if one is due, and removes those that are too many. Returns the new backup's directory.
///
/// # Errors
/// Fails if the directory cannot be used or has no room, or if the backup fails.
pub async fn back_up_if_due(config: &Config) -> Result<Option<PathBuf>, BackupError> {
    let (database, _) = files_of(config)?;
    let settings = &config.backups;
    let directory = settings.directory.clone().unwrap_or_else(|| directory_of(&database).join("backups"));
    let mut shelf = Shelf::read(&directory)?;
    let newest_age = shelf.backups.last().and_then(|(_, newest)| age_of(newest));
    let is_due = newest_age.is_none_or(|age| age >= settings.interval());

    // An upgrade needs room for one more copy of the database.
    let database_bytes = size_of(&database);
    let needed_bytes = if is_due { 2 * database_bytes } else { database_bytes };
    // On a disk of their own, backups give way only to a new one that then fits.
    let gives_way = is_on_same_disk(&directory, &database)
        || (is_due && shelf.lacking_bytes(needed_bytes)? <= shelf.removable_bytes());
    while gives_way && shelf.lacking_bytes(needed_bytes)? > 0 && shelf.remove_oldest()? {
        tracing::warn!(directory = %directory.display(), "the oldest backup is removed, because its disk is nearly full");
    }
    if !is_due {
        return Ok(None);
    }
    let lacking_bytes = shelf.lacking_bytes(needed_bytes)?;
    if lacking_bytes > 0 {
        return Err(at(&directory)(format!("its disk lacks {} MiB for a backup", lacking_bytes.div_ceil(1 << 20))));
    }

    let new = shelf.next_path();
    if let Some(warning) = back_up(config, &new).await?.warning {
        tracing::warn!("{warning}");
    }
    let mut shelf = Shelf::read(&directory)?;
    while shelf.backups.len() > usize::from(settings.keep) && shelf.remove_oldest()? {}
    Ok(Some(new))
}

/// Returns the bytes of a database with its log.
fn size_of(database: &Path) -> u64 {
    ENDINGS.into_iter().filter_map(|ending| with_ending(database, ending).metadata().ok()).map(|file| file.len()).sum()
}

/// Returns true also if that cannot be told.
fn is_on_same_disk(one: &Path, other: &Path) -> bool {
    one.metadata().ok().zip(other.metadata().ok()).is_none_or(|(one, other)| one.dev() == other.dev())
}

/// The scheduled backups in a directory.
struct Shelf<'a> {
    directory: &'a Path,
    /// Each has its number. The oldest comes first.
    backups: Vec<(u64, PathBuf)>,
}

impl<'a> Shelf<'a> {
    /// Also makes the directory, and removes what a killed controller has left half written.
    fn read(directory: &'a Path) -> Result<Self, BackupError> {
        fs::DirBuilder::new().recursive(true).mode(0o700).create(directory).map_err(at(directory))?;
        let mut backups = Vec::new();
        for entry in fs::read_dir(directory).map_err(at(directory))? {
            let path = entry.map_err(at(directory))?.path();
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let (whole_name, is_partial) = name.split_once(PARTIAL).map_or((&*name, false), |(whole, _)| (whole, true));
            let Some(number) = number_in(whole_name) else { continue };
            if is_partial {
                fs::remove_dir_all(&path).map_err(at(&path))?;
            } else {
                backups.push((number, path));
            }
        }
        backups.sort();
        Ok(Self { directory, backups })
    }

    fn next_path(&self) -> PathBuf {
        let number = self.backups.last().map_or(1, |(newest, _)| newest.saturating_add(1));
        let whole_seconds = Timestamp::from_micros(Timestamp::now().micros() / 1_000_000 * 1_000_000);
        // Tools that copy to other machines take a colon for the end of a host's name.
        let time = whole_seconds.to_string().replace(['-', ':'], "");
        self.directory.join(format!("{PREFIX}{number:06}-{time}"))
    }

    /// Returns the size of all backups but the newest.
    fn removable_bytes(&self) -> u64 {
        let older = self.backups.iter().rev().skip(1);
        let files = older.flat_map(|(_, backup)| fs::read_dir(backup).into_iter().flatten().flatten());
        files.filter_map(|file| file.metadata().ok()).map(|file| file.len()).sum()
    }

    /// Returns false if no more than the newest backup is left.
    fn remove_oldest(&mut self) -> Result<bool, BackupError> {
        if self.backups.len() <= 1 {
            return Ok(false);
        }
        let (_, oldest) = self.backups.remove(0);
        fs::remove_dir_all(&oldest).map_err(at(&oldest))?;
        Ok(true)
    }

    /// Returns by how much the disk's free space falls short of these bytes and the spare room.
    fn lacking_bytes(&self, needed_bytes: u64) -> Result<u64, BackupError> {
        let disk = rustix::fs::statvfs(self.directory).map_err(at(self.directory))?;
        let total_bytes = disk.f_blocks.saturating_mul(disk.f_frsize);
        // Some file systems report no size at all.
        if total_bytes == 0 {
            return Ok(0);
        }
        let wanted_bytes = needed_bytes.saturating_add(SPARE_BYTES.min(total_bytes / 5));
        Ok(wanted_bytes.saturating_sub(disk.f_bavail.saturating_mul(disk.f_frsize)))
    }
}

/// Returns the number in the name of a scheduled backup. An operator keeps one for good by adding to its name.
fn number_in(name: &str) -> Option<u64> {
    let (number, time) = name.strip_prefix(PREFIX)?.split_once('-')?;
    let is_time = time.len() == "20270105T194000Z".len() && time.ends_with('Z');
    if is_time { number.parse().ok() } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_schedules_own_names_have_a_number() {
        assert_eq!(number_in("scheduled-000012-20270105T194000Z"), Some(12));
        for other in ["scheduled-000012-20270105T194000Z.keep", "scheduled-000012-20270105T194000Z.tar.gz", "monday"] {
            assert_eq!(number_in(other), None, "{other}");
        }
    }
}
