//! The reference fixtures: test data of other projects, which is kept outside the repository.

#![allow(clippy::panic, reason = "a test without its fixtures must fail")]

use std::{env, fs, path::PathBuf};

use crate::workspace;

/// The variable that names the directory of the reference fixtures. A relative path starts at the workspace.
pub const SITE_TEST_FIXTURES: &str = "SITE_TEST_FIXTURES";

/// The directory of the reference fixtures.
///
/// # Panics
/// If [`SITE_TEST_FIXTURES`] is unset or names no directory.
pub fn reference_fixtures() -> PathBuf {
    let Some(named) = env::var_os(SITE_TEST_FIXTURES).filter(|named| !named.is_empty()) else {
        panic!("{SITE_TEST_FIXTURES} is not set: it names the reference fixtures, see tests/fixtures/README.md");
    };
    let directory = workspace().join(named);
    assert!(directory.is_dir(), "{SITE_TEST_FIXTURES}: {} is not a directory", directory.display());
    directory
}

/// The text of a file below [`reference_fixtures`].
///
/// # Panics
/// If it cannot be read.
pub fn reference_fixture(name: &str) -> String {
    let path = reference_fixtures().join(name);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}
