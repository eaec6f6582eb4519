//! Users and passwords of BMCs. They are never in the database, but in a file that only the controller can read; they
//! are added when rows of hosts and DPUs are read.

use std::{
    collections::BTreeMap,
    fmt, io,
    path::PathBuf,
    sync::{Mutex, MutexGuard, PoisonError},
};

use bmc::UefiPasswords;
use proto::MachineId;
use serde::{Deserialize, Serialize};

use super::{
    Bmc, HostRecord, Result, Store, StoreError, Tx,
    error::failed,
    login_fence::LoginFence,
    login_file::LoginFile,
    row::{Row, to_json},
};

/// User and password of a BMC.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Login {
    pub(super) username: String,
    /// Never printed.
    pub(super) password: String,
    /// The new password, while it is being changed: until the BMC confirms it, either can be valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) next: Option<String>,
    /// The previous password, which may still be in a site file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) former: Option<String>,
    /// Those before it, for the same reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) earlier: Vec<String>,
    /// UEFI passwords that the machine behind the BMC was given.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) uefi: UefiPasswords,
    /// When any of this was last changed, in microseconds; 0 if an earlier release did that.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) changed_at: u64,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").finish_non_exhaustive()
    }
}

impl Login {
    /// Moves the login out of a BMC's data.
    pub(super) fn take(bmc: &mut Bmc) -> Self {
        let (username, password) = (std::mem::take(&mut bmc.username), std::mem::take(&mut bmc.password));
        Self { username, password, uefi: std::mem::take(&mut bmc.uefi), ..Self::default() }
    }

    /// Adds it to a BMC's data from a row.
    pub(super) fn complete(self, bmc: &mut Bmc) {
        (bmc.username, bmc.password, bmc.uefi) = (self.username, self.password, self.uefi);
    }

    /// Whether this password was replaced by another one, or is the one that the BMC is being given.
    fn has_replaced(&self, username: &str, password: &str) -> bool {
        let others = [&self.next, &self.former];
        self.username == username && others.into_iter().flatten().chain(&self.earlier).any(|other| other == password)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.is_blank() && self.changed_at == 0
    }

    /// Whether it has neither a user nor a password.
    pub(super) fn is_blank(&self) -> bool {
        self.username.is_empty() && self.password.is_empty() && is_default(&self.uefi)
    }

    /// Whether it has passwords that the site file never had.
    pub(super) fn was_changed(&self) -> bool {
        self.next.is_some() || self.former.is_some() || !is_default(&self.uefi)
    }
}

/// Logins by machine id, and the entry with their [generation](super::login_generation).
pub(super) type Logins = BTreeMap<String, Login>;

/// Logins of all BMCs.
#[derive(Debug, Default)]
pub(super) struct Credentials(Mutex<KnownLogins>);

#[derive(Debug, Default)]
struct KnownLogins {
    logins: Logins,
    /// `None` for a database in memory.
    file: Option<LoginFile>,
}

impl Credentials {
    /// With the logins in a file.
    pub(super) fn open(file: Option<PathBuf>, fence: Option<LoginFence>) -> io::Result<Self> {
        let Some(file) = file else { return Ok(Self::default()) };
        let (file, logins) = LoginFile::read(file, fence)?;
        Ok(Self(Mutex::new(KnownLogins { logins, file: Some(file) })))
    }

    fn known(&self) -> MutexGuard<'_, KnownLogins> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The login of a machine's BMC; empty if there is none.
    pub(super) fn of(&self, machine: &MachineId) -> Login {
        self.entry(machine.as_str())
    }

    /// The same by its key in the file.
    pub(super) fn entry(&self, key: &str) -> Login {
        self.known().logins.get(key).cloned().unwrap_or_default()
    }

    /// Looks at all logins.
    pub(super) fn with_all<T>(&self, look: impl FnOnce(&Logins) -> T) -> T {
        look(&self.known().logins)
    }

    /// Their file, if they have one.
    pub(super) fn path(&self) -> Option<PathBuf> {
        self.known().file.as_ref().map(|file| file.path().to_owned())
    }

    /// Writes the file again if it was removed or changed by others. Only for the leader.
    pub(super) fn repair(&self) -> Result<()> {
        let KnownLogins { logins, file } = &mut *self.known();
        let Some(file) = file else { return Ok(()) };
        file.renew_fence().and_then(|()| file.repair(logins)).map_err(|error| not_stored(file, &error))
    }

    /// Machines whose login is another one there.
    pub(super) fn differing_from(&self, other: &Self) -> Vec<MachineId> {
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
    pub(super) fn keep(&self, mut changes: Logins) -> Result<Logins> {
        let KnownLogins { logins, file } = &mut *self.known();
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
    pub(super) fn put_back(&self, mut former: Logins, may_be_committed: bool) -> Result<()> {
        if may_be_committed {
            let known = self.known();
            former.retain(|machine, _| !known.logins.contains_key(machine));
        }
        self.keep(former).map(drop)
    }
}

fn not_stored(file: &LoginFile, error: &io::Error) -> StoreError {
    StoreError::Failed { doing: "storing the logins of BMCs", fault: format!("{}: {error}", file.path().display()) }
}

/// Returns the former logins; an empty one is deleted.
fn replace(known: &mut Logins, changes: Logins) -> Logins {
    let replaced = changes.into_iter().map(|(machine, login)| {
        let was = if login.is_empty() { known.remove(&machine) } else { known.insert(machine.clone(), login) };
        (machine, was.unwrap_or_default())
    });
    replaced.collect()
}

impl Tx {
    /// The column for a BMC. Its login is stored separately when the transaction is committed.
    pub(super) fn row_of(&mut self, machine: &MachineId, bmc: &Bmc) -> Result<String> {
        let mut bmc = bmc.clone();
        let (login, known) = (Login::take(&mut bmc), self.login_of(machine));
        let is_known = (&login.username, &login.password) == (&known.username, &known.password);
        self.logins.insert(machine.to_string(), if is_known { known } else { login });
        to_json("bmc", &bmc)
    }

    fn login_of(&self, machine: &MachineId) -> Login {
        let changed = self.logins.get(machine.as_str()).cloned();
        changed.unwrap_or_else(|| self.credentials.of(machine))
    }

    /// Replaces an outdated password from a site file by the BMC's current one, and adds the UEFI passwords.
    pub(super) fn bring_up_to_date(&self, machine: &MachineId, bmc: &mut Bmc) {
        let known = self.login_of(machine);
        if known.has_replaced(&bmc.username, &bmc.password) {
            bmc.password = known.password;
        }
        bmc.uefi = known.uefi;
    }

    /// The new password of a BMC while it is being changed.
    pub fn next_password(&self, machine: &MachineId) -> Option<String> {
        self.login_of(machine).next
    }

    /// Records the new password before it is sent to a BMC.
    pub fn begin_password(&mut self, machine: &MachineId, next: &str) {
        let login = Login { next: Some(next.to_owned()), ..self.login_of(machine) };
        self.logins.insert(machine.to_string(), login);
    }

    /// The BMC refused it.
    pub fn drop_next_password(&mut self, machine: &MachineId) {
        let login = Login { next: None, ..self.login_of(machine) };
        self.logins.insert(machine.to_string(), login);
    }

    /// The BMC accepted it.
    pub fn take_next_password(&mut self, machine: &MachineId) {
        let mut login = self.login_of(machine);
        if let Some(next) = login.next.take() {
            login.earlier.extend(login.former.take());
            login.former = Some(std::mem::replace(&mut login.password, next));
            self.logins.insert(machine.to_string(), login);
        }
    }

    /// The UEFI passwords that a machine was given.
    pub fn uefi_passwords(&self, machine: &MachineId) -> UefiPasswords {
        self.login_of(machine).uefi
    }

    /// Records a change of them: a new one before it is sent, and the result.
    pub fn put_uefi_passwords(&mut self, machine: &MachineId, uefi: UefiPasswords) {
        let login = Login { uefi, ..self.login_of(machine) };
        self.logins.insert(machine.to_string(), login);
    }

    /// Adds its login to a BMC's data from a row.
    pub(super) fn add_login(&self, machine: &MachineId, bmc: &mut Bmc) {
        self.login_of(machine).complete(bmc);
    }

    /// The same for all BMCs of a host.
    pub(super) fn add_logins(&self, record: &mut HostRecord) {
        self.add_login(&record.host.id, &mut record.host.bmc);
        record.dpus.iter_mut().for_each(|dpu| self.add_login(&dpu.id, &mut dpu.bmc));
    }

    /// Deletes the login when the transaction is committed.
    pub fn forget_login(&mut self, machine: &MachineId) {
        self.logins.insert(machine.to_string(), Login::default());
    }

    /// The same for a machine that may come back: passwords that it was given remain, as nobody else may know them.
    pub(super) fn forget_known_login(&mut self, machine: &MachineId) {
        if !self.login_of(machine).was_changed() {
            self.forget_login(machine);
        }
    }
}

/// Rows of an earlier release, which contained logins.
const WITH_LOGIN: [(&str, &str); 2] = [
    (
        "SELECT id, bmc FROM hosts WHERE bmc NOT LIKE '%\"username\":\"\",\"password\":\"\"%'",
        "UPDATE hosts SET bmc = $1 WHERE id = $2",
    ),
    (
        "SELECT id, bmc FROM dpus WHERE bmc NOT LIKE '%\"username\":\"\",\"password\":\"\"%'",
        "UPDATE dpus SET bmc = $1 WHERE id = $2",
    ),
];

impl Store {
    /// Moves logins that an earlier release stored in the database to the file.
    pub(super) async fn take_logins_out(&self) -> Result<()> {
        let doing = failed("moving the logins of BMCs out of the database");
        let mut found = Vec::new();
        let mut tx = self.read().await?;
        for (read, write) in WITH_LOGIN {
            let rows = sqlx::query(read).fetch_all(&mut *tx.inner).await.map_err(&doing)?;
            for row in rows.iter().map(Row) {
                found.push((row.parsed::<MachineId>("id")?, row.json::<Bmc>("bmc")?, write));
            }
        }
        drop(tx);
        if found.is_empty() {
            return Ok(());
        }
        let mut tx = self.write().await?;
        for (machine, bmc, write) in &found {
            let bare = tx.row_of(machine, bmc)?;
            sqlx::query(*write).bind(bare).bind(machine.as_str()).execute(&mut *tx.inner).await.map_err(&doing)?;
        }
        tx.commit().await?;
        self.overwrite_free_space().await?;
        tracing::warn!(
            machines = found.len(),
            "logins of BMCs have been moved to a separate file; older copies of the database still contain them"
        );
        Ok(())
    }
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
