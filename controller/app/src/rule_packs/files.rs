//! Reads a pack's files from a directory, and checks them. For the daemon and `sitectl rules`.

use std::path::Path;

use data_encoding::HEXLOWER;
use rules::{LoadError, LoadOptions, RuleSet, read_pack_files};
use sha2::{Digest as _, Sha256};
use store::PackFile;

use super::{draw::draw_faults, layers::with_shipped_layer, shipped::check_stated_release, test_run::TestRun};
use crate::act;

/// A rule pack cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("cannot read rules at {path}: {why}")]
pub struct PackReadError {
    path: String,
    why: String,
}

/// Maximum number of files in a pack.
const MAX_FILES: usize = 256;

/// Rules and tests of a pack: the `.rhai` files of a directory and the `.yaml` files of its `tests`, by relative path.
///
/// # Errors
/// If the directory or a file cannot be read, or a file is too large, no regular one, or not text.
pub fn read_pack_dir(dir: &Path) -> Result<Vec<PackFile>, PackReadError> {
    let fault = |why: String| PackReadError { path: dir.display().to_string(), why };
    let read = |dir: &Path, kind| read_pack_files(dir, kind, MAX_FILES).map_err(|error| fault(error.to_string()));
    let scripts = read(dir, "rhai")?;
    if scripts.is_empty() {
        return Err(fault("there is no .rhai file".to_owned()));
    }
    let tests = dir.join(TESTS.trim_end_matches('/'));
    let tests = if tests.is_dir() { read(&tests, "yaml")? } else { Vec::new() };
    let tests = tests.into_iter().map(|(name, text)| (format!("{TESTS}{name}"), text));
    let files = scripts.into_iter().chain(tests).map(|(path, text)| PackFile { path, text });
    let mut files: Vec<PackFile> = files.collect();
    if files.len() > MAX_FILES {
        return Err(fault(format!("there are more than {MAX_FILES} files")));
    }
    files.sort_by(|one, other| one.path.cmp(&other.path));
    Ok(files)
}

/// Directory of a pack's tests.
const TESTS: &str = "tests/";

/// Loads and checks a pack; it may only name actions and arguments that the controller has. Errors are formatted.
pub(super) fn compile(files: &[PackFile], options: &LoadOptions) -> Result<RuleSet, Vec<String>> {
    load(files.to_vec(), options).map_err(|faults| draw_faults(&faults, false))
}

fn load(files: Vec<PackFile>, options: &LoadOptions) -> Result<RuleSet, LoadError> {
    let scripts = with_shipped_layer(files)?.into_iter().filter(|file| file.path.ends_with(".rhai"));
    let rules = rules::load_files(scripts.map(|file| (file.path, file.text)), options)?;
    check_stated_release(&rules)?;
    Ok(rules)
}

/// Runs the tests of a pack that was `loaded` with these `options`, and returns the failures. The tests use the pack's own
/// timeouts and limits, so the pack is loaded again if the site replaces any.
pub(super) fn failing_tests(files: &[PackFile], loaded: &RuleSet, options: &LoadOptions) -> Vec<String> {
    if options.timeouts.is_empty() && options.limits.is_empty() {
        return failures_under(loaded, files);
    }
    match compile(files, &LoadOptions::default()) {
        Ok(rules) => failures_under(&rules, files),
        Err(faults) => faults,
    }
}

fn failures_under(rules: &RuleSet, files: &[PackFile]) -> Vec<String> {
    let is_test =
        |path: &str| path.strip_prefix(TESTS).is_some_and(|name| !name.contains('/') && name.ends_with(".yaml"));
    let tests = files.iter().filter(|file| is_test(&file.path));
    let result = TestRun::of(rules, &Vec::from_iter(tests.map(|file| (file.path.as_str(), file.text.as_str())))).result;
    let failed = result.cases.into_iter().filter_map(|case| Some((case.file, case.name, case.failure?)));
    failed.map(|(file, name, failure)| format!("{file}: {name}: {failure}")).collect()
}

/// Loads and checks the pack in a directory; it may only name actions that this controller has.
///
/// # Errors
/// If the directory cannot be read, or the pack has errors, which are formatted; `colours` is for terminals.
pub fn load_pack_dir(dir: &Path, colours: bool) -> Result<RuleSet, Vec<String>> {
    let files = read_pack_dir(dir).map_err(|error| vec![error.to_string()])?;
    load_pack_files(files).map_err(|faults| draw_faults(&faults, colours))
}

/// Loads and checks a pack from its files, or from those of a site's directory. It may only name actions that this
/// controller has, and the site's own work orders.
///
/// # Errors
/// All errors of the pack.
pub fn load_pack_files(files: Vec<PackFile>) -> Result<RuleSet, LoadError> {
    load(files, &with_actions(LoadOptions::default()))
}

/// Tells the tests of a pack from others. The pack's hash covers only its rules.
#[must_use]
pub fn tests_digest(files: &[PackFile]) -> String {
    let mut tests: Vec<&PackFile> = files.iter().filter(|file| file.path.starts_with(TESTS)).collect();
    tests.sort_by_key(|file| &file.path);
    let mut hasher = Sha256::new();
    for part in tests.into_iter().flat_map(|file| [&file.path, &file.text]) {
        hasher.update(Sha256::digest(part));
    }
    format!("{:.12}", HEXLOWER.encode(&hasher.finalize()))
}

/// Options under which a pack may only name actions that the controller has.
pub(super) fn with_actions(options: LoadOptions) -> LoadOptions {
    LoadOptions { known_actions: Some(act::known_actions()), ..options }
}
