//! The generated passwords that simulated BMCs were sent, so that tests can search logs and databases for them. Nothing
//! is recorded without the feature `record-passwords`.

use std::{
    collections::BTreeSet,
    fs::OpenOptions,
    io::Write as _,
    path::PathBuf,
    sync::{Mutex, PoisonError},
};

/// Part of passwords in tests, and of nothing else.
pub const PASSWORD_MARK: &str = "canary-Zq7";
/// Environment variable with a directory in which all tests of a run leave their logs and the generated passwords.
pub const SITE_TEST_RECORDS: &str = "SITE_TEST_RECORDS";
/// Length of a generated password. Shorter ones, like vendors' defaults, are words that occur by accident.
pub const GENERATED_LENGTH: usize = 16;

static GENERATED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// The file in which all processes of a test run record passwords, one a line.
#[must_use]
pub fn shared_list() -> Option<PathBuf> {
    Some(PathBuf::from(std::env::var_os(SITE_TEST_RECORDS)?).join("generated.logins"))
}

/// The passwords that this process has recorded.
#[must_use]
pub fn recorded() -> BTreeSet<String> {
    GENERATED.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// Records a password that a BMC was sent, also for the other processes of the run.
///
/// # Panics
/// If the shared list cannot be written: the search would otherwise miss the password without notice.
pub fn note_password(password: &str) {
    if !cfg!(feature = "record-passwords") || password.len() < GENERATED_LENGTH || password.contains(PASSWORD_MARK) {
        return;
    }
    GENERATED.lock().unwrap_or_else(PoisonError::into_inner).insert(password.to_owned());
    if let Some(list) = shared_list() {
        let file = OpenOptions::new().create(true).append(true).open(&list);
        let written = file.and_then(|mut file| file.write_all(format!("{password}\n").as_bytes()));
        assert!(written.is_ok(), "cannot write {}: {written:?}", list.display());
    }
}
