//! Ties the login file to its database, so that a file that is lost or outdated is noticed.
//!
//! The generation is the time of the last change of a password that exists nowhere else, in microseconds; 0 if there was
//! none. It only grows. The file gets it first, and the database with the commit, so the file's is never the lower one.

use std::{
    fs,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use fleet::config::without_passwords;
use sqlx::AnyConnection;
use types::Timestamp;

use crate::{
    error::{Result, StoreError},
    logins::{Login, Logins, if_found, parse},
    sql::Row,
    writer::{Store, Tx},
};

/// Site note with the generation.
const NOTE: &str = "login_generation";
/// Key of the file's entry whose `changed_at` is the generation. It has the form of a login, as release 4a98ad9f expects.
const ENTRY: &str = "generation";
/// Time between a standby's looks at the file.
const STANDBY_INTERVAL: Duration = Duration::from_secs(30);

pub(crate) fn generation_of(logins: &Logins) -> u64 {
    logins.get(ENTRY).map_or(0, |entry| entry.changed_at)
}

/// The generation that a database has recorded.
pub(crate) async fn noted_in(connection: &mut AnyConnection) -> std::result::Result<u64, Unreadable> {
    let row = sqlx::query("SELECT value FROM site_notes WHERE name = $1").bind(NOTE).fetch_optional(connection).await?;
    Ok(number(row.map(|row| Row(&row).text("value")).transpose()?)?)
}

fn number(note: Option<String>) -> Result<u64> {
    let unreadable = |error: std::num::ParseIntError| StoreError::Unreadable { column: NOTE, fault: error.to_string() };
    note.map_or(Ok(0), |note| note.parse().map_err(unreadable))
}

/// The login file of a database: the configured one, or that beside an SQLite file.
pub fn login_file_of(database: &str, configured: Option<&Path>) -> Option<PathBuf> {
    let beside = database.strip_prefix("sqlite:").filter(|path| *path != ":memory:");
    configured.map(Path::to_owned).or_else(|| Some(Path::new(beside?).with_added_extension("logins")))
}

/// Says that a restore has not reached this generation.
pub(crate) fn lost_since(generation: u64) -> String {
    let last = Timestamp::from_micros(generation);
    format!("neither the backup nor the login file has the passwords of BMCs that were changed last, at {last}")
}

/// Why logins are not those of a database with the `noted` generation. `None` stands for a missing file.
pub(crate) fn compare(logins: Option<&Logins>, noted: u64) -> std::result::Result<(), String> {
    let state = match logins {
        _ if logins.map_or(0, generation_of) >= noted => return Ok(()),
        None => "missing",
        Some(logins) if logins.is_empty() => "empty",
        Some(_) => "outdated",
    };
    Err(format!(
        "the login file is {state}, and the controller has changed passwords of BMCs that exist nowhere else, last at {}: \
         put the file back, or run `sitectl restore --logins BACKUP`; if they are lost for good, start the controller \
         with --accept-lost-logins once",
        Timestamp::from_micros(noted)
    ))
}

/// The text of a login file, if it has logins.
///
/// # Errors
/// Why it cannot be used with a database of the `noted` generation.
pub fn check_login_file(file: Option<&Path>, noted: u64) -> std::result::Result<Option<Vec<u8>>, String> {
    let text = file.map_or(Ok(None), |file| if_found(fs::read(file))).map_err(|error| error.to_string())?;
    let damaged = |error| format!("{error}: put the file back, or run `sitectl restore --logins BACKUP`");
    let logins = text.as_deref().map(parse).transpose().map_err(damaged)?.map(|parsed| parsed.logins);
    compare(logins.as_ref(), noted)?;
    Ok(text.filter(|_| logins.is_some_and(|logins| !logins.is_empty())))
}

fn refusal(url: &str, file: Option<&Path>, fault: &str) -> StoreError {
    let file = file.unwrap_or(Path::new("bmc.login_file")).display();
    StoreError::Open { url: without_passwords(url), fault: format!("{file}: {fault}") }
}

impl Tx {
    /// Gives the logins that this transaction changes the time, and begins a generation if only the file will have them.
    pub(crate) async fn stamp_logins(&mut self) -> Result<()> {
        let (now, mut is_only_copy) = (Timestamp::now().micros(), false);
        for (key, login) in self.logins.iter_mut().filter(|(key, _)| key.as_str() != ENTRY) {
            if login.is_blank() {
                *login = Login::default();
                continue;
            }
            let known = self.credentials.entry(key);
            login.changed_at = known.changed_at;
            if *login != known {
                login.changed_at = now.max(known.changed_at.saturating_add(1));
                is_only_copy |= login.was_changed() || known.was_changed();
            }
        }
        if is_only_copy { self.begin_generation().await } else { Ok(()) }
    }

    async fn begin_generation(&mut self) -> Result<()> {
        if self.credentials.path().is_none() {
            return Ok(());
        }
        let changed_at = Timestamp::now().micros().max(self.credentials.with_all(generation_of).saturating_add(1));
        self.logins.insert(ENTRY.to_owned(), Login { changed_at, ..Login::default() });
        self.put_site_note(NOTE, &changed_at.to_string()).await
    }
}

impl Store {
    async fn noted_generation(&self) -> Result<u64> {
        let note = self.read().await?.site_note(NOTE).await?;
        number(note)
    }

    /// Refuses a login file that lacks passwords, without changing the database. Faults of that are left to its opening.
    pub(crate) async fn check_logins_before_opening(url: &str, configured: Option<&Path>) -> Result<()> {
        let noted = Self::inspect(url).await.ok().flatten().map_or(0, |inspected| inspected.login_generation);
        if noted == 0 {
            return Ok(());
        }
        let file = login_file_of(url, configured);
        check_login_file(file.as_deref(), noted).map(drop).map_err(|fault| refusal(url, file.as_deref(), &fault))
    }

    /// The same for the logins that were read under the leader lock. Returns the database's generation.
    pub(crate) async fn check_logins(&self, accepts_loss: bool) -> Result<u64> {
        let noted = self.noted_generation().await?;
        match self.credentials.with_all(|logins| compare(Some(logins), noted)) {
            Err(fault) if !accepts_loss => {
                return Err(refusal(self.shown(), self.credentials.path().as_deref(), &fault));
            }
            Err(_) => tracing::error!("changed passwords of BMCs are lost: the controller cannot log in to those BMCs"),
            Ok(()) => {}
        }
        Ok(noted)
    }

    /// Records the file's generation in a database that has another: it was restored, a loss was accepted, or an earlier
    /// release has changed the passwords.
    pub(crate) async fn tie_logins(&self, noted: u64) -> Result<()> {
        let generation = self.credentials.with_all(generation_of);
        let is_first = generation == 0 && self.credentials.with_all(|logins| logins.values().any(Login::was_changed));
        if generation == noted && !is_first {
            return Ok(());
        }
        let mut tx = self.write().await?;
        if is_first {
            tx.begin_generation().await?;
        } else {
            tx.put_site_note(NOTE, &generation.to_string()).await?;
        }
        tx.commit().await
    }

    /// Rewrites the login file from memory if it was removed or changed, and this controller leads. It blocks.
    pub fn repair_login_file(&self) -> Result<()> {
        if self.lead.is_held() { self.credentials.repair() } else { Ok(()) }
    }
}

/// Tells a standby that its login file lacks passwords, before it is needed.
#[derive(Debug, Default)]
pub(crate) struct LoginWatch {
    looked: Option<Instant>,
    /// The last generation that the file had. A large file is not read again for it.
    found: u64,
}

impl LoginWatch {
    pub(crate) async fn look(&mut self, store: &Store) {
        if self.looked.is_some_and(|looked| looked.elapsed() < STANDBY_INTERVAL) {
            return;
        }
        self.looked = Some(Instant::now());
        let noted = store.noted_generation().await.unwrap_or(self.found);
        if noted == self.found {
            return;
        }
        let file = store.credentials.path();
        match check_login_file(file.as_deref(), noted) {
            Ok(_) => self.found = noted,
            Err(fault) => {
                tracing::error!(?file, fault, "this standby cannot take over: controllers must share the file")
            }
        }
    }
}

pub(crate) type Unreadable = Box<dyn std::error::Error + Send + Sync>;
