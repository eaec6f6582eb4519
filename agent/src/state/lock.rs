//! The lock that allows one agent at a time for a state directory. The commands `run` and `status` call it.

use std::{
    fs::{File, TryLockError},
    io,
    path::Path,
    time::{Duration, Instant},
};

/// How long a lock that is held is waited for. `status` holds it for a moment, and so does a command that a killed agent
/// was just starting.
const PATIENCE: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(20);

/// An exclusive lock on a state directory, held as long as this value lives. The kernel releases it when the process
/// ends, even if it crashes.
#[derive(Debug)]
pub struct StateDirLock(#[expect(dead_code, reason = "kept for its lock")] File);

impl StateDirLock {
    /// Locks a state directory; none if another process keeps the lock for two seconds.
    ///
    /// # Errors
    /// If the directory or its lock cannot be used.
    pub fn take(state_dir: &Path) -> io::Result<Option<Self>> {
        Self::take_within(state_dir, PATIENCE)
    }

    fn take_within(state_dir: &Path, patience: Duration) -> io::Result<Option<Self>> {
        std::fs::create_dir_all(state_dir)?;
        // The lock is on the directory itself, as a lock file could be removed.
        let (file, began) = (File::open(state_dir)?, Instant::now());
        loop {
            match file.try_lock() {
                Ok(()) => return Ok(Some(Self(file))),
                Err(TryLockError::WouldBlock) if began.elapsed() >= patience => return Ok(None),
                Err(TryLockError::WouldBlock) => std::thread::sleep(PAUSE),
                Err(TryLockError::Error(error)) => return Err(error),
            }
        }
    }

    /// Whether some process holds the lock of a state directory.
    ///
    /// # Errors
    /// If the lock cannot be examined.
    pub fn is_taken(state_dir: &Path) -> io::Result<bool> {
        let file = match File::open(state_dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            file => file?,
        };
        match file.try_lock_shared() {
            Ok(()) => Ok(false),
            Err(TryLockError::WouldBlock) => Ok(true),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_directory_has_one_owner_at_a_time() {
        let directory = tempfile::tempdir().unwrap();
        let place = directory.path().join("state");
        assert!(!StateDirLock::is_taken(&place).unwrap());
        let first = StateDirLock::take(&place).unwrap().unwrap();
        assert!(StateDirLock::is_taken(&place).unwrap());
        assert!(StateDirLock::take_within(&place, PAUSE).unwrap().is_none());
        // Whatever is removed from it.
        for entry in std::fs::read_dir(&place).unwrap() {
            std::fs::remove_file(entry.unwrap().path()).unwrap();
        }
        assert!(StateDirLock::take_within(&place, PAUSE).unwrap().is_none());
        drop(first);
        assert!(!StateDirLock::is_taken(&place).unwrap());
        assert!(StateDirLock::take(&place).unwrap().is_some());
    }

    #[test]
    fn a_lock_that_is_about_to_be_released_is_waited_for() {
        let directory = tempfile::tempdir().unwrap();
        let first = StateDirLock::take(directory.path()).unwrap().unwrap();
        std::thread::spawn(move || {
            std::thread::sleep(5 * PAUSE);
            drop(first);
        });
        assert!(StateDirLock::take_within(directory.path(), Duration::from_secs(60)).unwrap().is_some());
    }
}
