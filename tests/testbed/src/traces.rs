//! What a test leaves, kept where it is searched for passwords: its files, and the log of the code in its own process.
#![allow(clippy::expect_used, reason = "a harness fails the test that it works for")]

use std::{env, fs::File, os::unix::fs::FileExt as _, path::Path, sync::OnceLock};

use tempfile::TempDir;
use tracing_subscriber::{
    filter::{LevelFilter, Targets},
    layer::SubscriberExt as _,
    util::SubscriberInitExt as _,
};

use crate::passwords::{check_no_password_in, must_find_nothing, records};

/// A temporary directory that fails its test if a password is left in it: in a database, a log or any other output.
#[derive(Debug)]
pub struct TestDir(TempDir);

/// Makes a [`TestDir`], and calls [`record_log`].
///
/// # Panics
/// If it cannot be made.
#[must_use]
pub fn test_dir() -> TestDir {
    record_log();
    TestDir(tempfile::tempdir().expect("a temporary directory"))
}

impl TestDir {
    /// Where it is.
    #[must_use]
    pub fn path(&self) -> &Path {
        self.0.path()
    }
}

impl Drop for TestDir {
    fn drop(&mut self) {
        must_find_nothing(|| check_no_password_in(self.path(), ""));
    }
}

/// From now on, writes what this process logs to a file: our crates at every level, the others from `info` up. If
/// `SITE_TEST_RECORDS` names a directory, the file stays there.
///
/// # Panics
/// If the file cannot be made, or the process logs elsewhere already.
pub fn record_log() {
    log();
}

/// What has been recorded so far.
///
/// # Panics
/// If it cannot be read.
#[must_use]
pub fn recorded_log() -> String {
    let length = log().metadata().expect("the log").len();
    let mut text = vec![0; usize::try_from(length).expect("a log that fits in memory")];
    log().read_exact_at(&mut text, 0).expect("the log");
    String::from_utf8_lossy(&text).into_owned()
}

fn log() -> &'static File {
    static LOG: OnceLock<File> = OnceLock::new();
    LOG.get_or_init(|| {
        let name = format!("{}.", env::var("NEXTEST_TEST_NAME").unwrap_or_else(|_| "tests".to_owned()));
        let mut file = tempfile::Builder::new();
        file.prefix(&name).suffix(".log").append(true).disable_cleanup(records().is_some());
        let file = file.tempfile_in(records().unwrap_or_else(env::temp_dir)).expect("a file for the log").into_file();
        let lines = tracing_subscriber::fmt::layer().with_writer(file.try_clone().expect("a file for the log"));
        let ours = ["agent", "bmc", "controller", "rules"].map(|name| (name, LevelFilter::TRACE));
        let levels = Targets::new().with_targets(ours).with_default(LevelFilter::INFO);
        tracing_subscriber::registry().with(lines).with(levels).init();
        file
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_that_is_left_fails_the_test() {
        let dir = test_dir();
        std::fs::write(dir.path().join("site.db"), crate::BMC_PASSWORD).unwrap();
        // Without the panic's message, which would itself be found in the tests' output.
        let hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(|_| {}));
        let dropped = std::panic::catch_unwind(|| drop(dir));
        std::panic::set_hook(hook);
        assert!(dropped.unwrap_err().downcast_ref::<String>().unwrap().contains("/site.db, after: "));
    }
}
