//! The logins of all BMCs in memory, and their changes to the file.

use std::{
    io,
    path::PathBuf,
    sync::{Mutex, MutexGuard, PoisonError},
};

use proto::MachineId;

use super::{
    fence::LoginFence,
    file::LoginFile,
    login::{Login, Logins},
};
use crate::error::{Result, StoreError};

/// Logins of all BMCs.
#[derive(Debug, Default)]
pub(crate) struct Credentials(Mutex<CachedLogins>);

#[derive(Debug, Default)]
struct CachedLogins {
    logins: Logins,
    /// `None` for a database in memory.
    file: Option<LoginFile>,
}

impl Credentials {
    /// With the logins in a file.
    pub(crate) fn open(file: Option<PathBuf>, fence: Option<LoginFence>) -> io::Result<Self> {
        let Some(file) = file else { return Ok(Self::default()) };
        let (file, logins) = LoginFile::read(file, fence)?;
        Ok(Self(Mutex::new(CachedLogins { logins, file: Some(file) })))
    }

    /// The same logins, whose changes are not written.
    pub(crate) fn without_file(self) -> Self {
        self.known().file = None;
        self
    }

    fn known(&self) -> MutexGuard<'_, CachedLogins> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The login of a machine's BMC; empty if there is none.
    pub(crate) fn of(&self, machine: &MachineId) -> Login {
        self.entry(machine.as_str())
    }

    /// The same by its key in the file.
    pub(crate) fn entry(&self, key: &str) -> Login {
        self.known().logins.get(key).cloned().unwrap_or_default()
    }

    /// Looks at all logins.
    pub(crate) fn with_all<T>(&self, look: impl FnOnce(&Logins) -> T) -> T {
        look(&self.known().logins)
    }

    /// Their file, if they have one.
    pub(crate) fn path(&self) -> Option<PathBuf> {
        self.known().file.as_ref().map(|file| file.path().to_owned())
    }

    /// Writes the file again if it was removed or changed by others. Only for the leader.
    pub(crate) fn repair(&self) -> Result<()> {
        let CachedLogins { logins, file } = &mut *self.known();
        let Some(file) = file else { return Ok(()) };
        file.renew_fence().and_then(|()| file.repair(logins)).map_err(|error| not_stored(file, &error))
    }

    /// Machines whose login is another one there.
    pub(crate) fn differing_from(&self, other: &Self) -> Vec<MachineId> {
        let (own, other) = (&self.known().logins, &other.known().logins);
        if own == other {
            return Vec::new();
        }
        let changed = own.iter().filter(|(machine, login)| other.get(*machine) != Some(login));
        let deleted = other.iter().filter(|(machine, _)| !own.contains_key(*machine));
        changed.chain(deleted).filter_map(|(machine, _)| machine.parse().ok()).collect()
    }

    /// Stores logins, and deletes those that are empty. They are on disk when this returns the former ones, for undoing
    /// it.
    ///
    /// # Errors
    /// If the file cannot be written; then nothing has changed.
    pub(crate) fn keep(&self, mut changes: Logins) -> Result<Logins> {
        let CachedLogins { logins, file } = &mut *self.known();
        changes.retain(|machine, login| logins.get(machine).unwrap_or(&Login::default()) != login);
        if changes.is_empty() {
            return Ok(changes);
        }
        if let Some(file) = file {
            file.repair(logins).map_err(|error| not_stored(file, &error))?;
        }
        let before = replace(logins, changes.clone());
        if let Some(file) = file
            && let Err(error) = file.write(&changes, &before, logins)
        {
            replace(logins, before);
            return Err(not_stored(file, &error));
        }
        Ok(before)
    }

    /// Undoes [`Credentials::keep`] after a commit has failed. If it may have been done all the same, only deleted logins
    /// come back: either way, no row is without its login.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub(crate) fn roll_back(&self, mut former: Logins, may_be_committed: bool) -> Result<()> {
        if may_be_committed {
            let known = self.known();
            former.retain(|machine, _| !known.logins.contains_key(machine));
        }
        self.keep(former).map(drop)
    }
}

fn not_stored(file: &LoginFile, error: &io::Error) -> StoreError {
    StoreError::Failed {
        doing: "storing the credentials of BMCs",
        fault: format!("{}: {error}", file.path().display()),
    }
}

/// Returns the former logins; an empty one is deleted.
fn replace(known: &mut Logins, changes: Logins) -> Logins {
    let replaced = changes.into_iter().map(|(machine, login)| {
        let was = if login.is_empty() { known.remove(&machine) } else { known.insert(machine.clone(), login) };
        (machine, was.unwrap_or_default())
    });
    replaced.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_kept_can_be_taken_back() {
        let login = |password: &str| Login { username: "root".into(), password: password.into(), ..Login::default() };
        let logins = |all: &[(&str, Login)]| all.iter().map(|(id, login)| ((*id).into(), login.clone())).collect();
        let credentials = Credentials::default();
        credentials.keep(logins(&[("a", login("old")), ("b", login("b"))])).unwrap();
        let was = credentials.known().logins.clone();
        let before =
            credentials.keep(logins(&[("a", login("new")), ("b", Login::default()), ("c", login("c"))])).unwrap();
        assert_eq!(credentials.known().logins, logins(&[("a", login("new")), ("c", login("c"))]));
        credentials.keep(before).unwrap();
        assert_eq!(credentials.known().logins, was);
    }

    #[test]
    fn the_file_grows_by_what_is_new_and_keeps_nothing_that_is_deleted() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("logins");
        let login = |password: &str| Login { username: "root".into(), password: password.into(), ..Login::default() };
        let one = |id: &str, login: Login| Logins::from([(id.to_owned(), login)]);
        let size = || std::fs::metadata(&path).unwrap().len();
        let credentials = Credentials::open(Some(path.clone()), None).unwrap();
        credentials.keep((0..1_000).map(|n| (format!("machine {n}"), login("old"))).collect()).unwrap();
        let before = size();
        credentials.keep(one("a", login("new"))).unwrap();
        credentials.keep(one("machine 7", login("new"))).unwrap();
        assert!(size() - before < 200, "{} more", size() - before);
        let logins = |credentials: &Credentials| credentials.known().logins.clone();
        assert_eq!(logins(&Credentials::open(Some(path.clone()), None).unwrap()), logins(&credentials));

        // A crash in the middle of a line.
        let whole = std::fs::read(&path).unwrap();
        std::fs::write(&path, &whole[..whole.len() - 9]).unwrap();
        let torn = Credentials::open(Some(path.clone()), None).unwrap();
        assert_eq!(torn.known().logins["machine 7"], login("old"));
        torn.keep(one("machine 7", login("newer"))).unwrap();
        assert_eq!(logins(&Credentials::open(Some(path.clone()), None).unwrap()), logins(&torn));

        torn.keep(one("machine 7", Login::default())).unwrap();
        assert!(!std::fs::read_to_string(&path).unwrap().contains("newer"));
        std::fs::write(&path, &whole[..99]).unwrap();
        assert!(Credentials::open(Some(path), None).is_err(), "logins are missing");
    }
}
