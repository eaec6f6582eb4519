//! The files of an SQLite database: keeps them private, and checks that they are still those that it was opened with.
//! Whatever is written to removed files is lost when the process ends.

use std::{
    fs, io,
    os::unix::fs::{MetadataExt, OpenOptionsExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
};

use crate::error::{Result, StoreError};

/// Identity of a database's file and write-ahead log when it was opened.
#[derive(Debug)]
pub(crate) struct DatabaseFile {
    path: PathBuf,
    parts: Vec<(PathBuf, Identity)>,
}

/// Device and inode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Identity(u64, u64);

impl DatabaseFile {
    /// Identifies the files of an open database. The log remains the same file as long as a connection is open.
    pub(crate) fn of_open(path: PathBuf) -> io::Result<Self> {
        let mut log = path.clone().into_os_string();
        log.push("-wal");
        let mut parts = vec![(path.clone(), identity(&path)?.0)];
        // Some file systems do not support a log.
        if let Ok((log_identity, _)) = identity(log.as_ref()) {
            parts.push((log.into(), log_identity));
        }
        Ok(Self { path, parts })
    }

    /// Fails if a file is missing or was replaced, or if the database is empty.
    pub(crate) fn check(&self) -> Result<()> {
        for (path, was) in &self.parts {
            let gone = |fault: String| StoreError::Gone { path: path.display().to_string(), fault };
            match identity(path) {
                Ok((now, _)) if now != *was => return Err(gone("it is another file".to_owned())),
                Ok((_, 0)) if *path == self.path => return Err(gone("it is empty".to_owned())),
                Ok(_) => {}
                Err(error) => return Err(gone(error.to_string())),
            }
        }
        Ok(())
    }
}

/// What is added to the name of an SQLite database for each of its files.
pub(crate) const ENDINGS: [&str; 3] = ["", "-wal", "-shm"];

/// The file whose name is that of another one and an ending.
pub(crate) fn with_ending(path: &Path, ending: &str) -> PathBuf {
    let mut file = path.as_os_str().to_owned();
    file.push(ending);
    file.into()
}

/// Creates the file if it is missing, and makes it, its log and its index unreadable for other users. SQLite gives the
/// other two the permissions of the first.
pub(crate) fn keep_private(path: &Path) -> io::Result<()> {
    // If this fails, SQLite reports why.
    let _ = fs::OpenOptions::new().create(true).append(true).mode(0o600).open(path);
    for file in ENDINGS.map(|ending| with_ending(path, ending)) {
        let Ok(found) = fs::metadata(&file) else { continue };
        let mode = found.permissions().mode() & 0o777;
        if found.is_file() && mode & 0o077 != 0 {
            tracing::warn!(file = %file.display(), "other users could read the database (mode {mode:o}); fixed");
            fs::set_permissions(&file, fs::Permissions::from_mode(0o600))?;
        }
    }
    Ok(())
}

fn identity(path: &Path) -> io::Result<(Identity, u64)> {
    let found = fs::metadata(path)?;
    Ok((Identity(found.dev(), found.ino()), found.len()))
}
