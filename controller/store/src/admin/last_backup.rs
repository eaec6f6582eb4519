//! Remembers when a site was last backed up, by the controller or by hand.
//!
//! That is the time of an empty file beside the login file. `sitectl` does not write to a database that is in use, and the
//! controller can read the time of a file that root has made.

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use crate::writer::Store;

fn mark_beside(logins: &Path) -> PathBuf {
    logins.with_extension("backed-up")
}

/// Notes that a backup has just been completed. Returns a warning if that fails, because the backup itself is good.
pub(super) fn note_backup(logins: &Path) -> Option<String> {
    let mark = mark_beside(logins);
    // The directory is another user's, so root must not follow a link of that name.
    let noted = match fs::remove_file(&mark) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => File::create_new(&mark).map(drop),
    };
    let error = noted.err()?;
    Some(format!("the controller's metrics do not show this backup, as {} cannot be written: {error}", mark.display()))
}

/// Returns for how long a file has been unchanged, or `None` if it is missing or from a clock that was ahead.
pub(super) fn age_of(path: &Path) -> Option<Duration> {
    // The clock of a file server can be a little ahead.
    const TOLERANCE: Duration = Duration::from_secs(60);
    match SystemTime::now().duration_since(fs::metadata(path).ok()?.modified().ok()?) {
        Ok(age) => Some(age),
        Err(ahead) if ahead.duration() < TOLERANCE => Some(Duration::ZERO),
        Err(_) => None,
    }
}

impl Store {
    /// Returns the age of the last good backup, or `None` if none is known.
    #[must_use]
    pub fn backup_age(&self) -> Option<Duration> {
        age_of(&mark_beside(&self.credentials.path()?))
    }
}
