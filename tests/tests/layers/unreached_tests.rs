//! Finds tests that would never run, because Cargo is told not to look for them.

use std::{
    fs,
    path::{Path, PathBuf},
};

use crate::{manifest, members, root};

fn entries(dir: &Path) -> Vec<PathBuf> {
    fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect()
}

fn has_tests(path: &Path) -> bool {
    if path.is_dir() {
        return entries(path).iter().any(|entry| has_tests(entry));
    }
    let text = fs::read_to_string(path).unwrap_or_default();
    text.contains("#[test]") || text.contains("#[tokio::test")
}

/// Returns the source of a program: its directory if it has one to itself, or else its file.
fn source_of(program: &toml::Value) -> PathBuf {
    match program.get("path").and_then(toml::Value::as_str) {
        Some(path) => path.strip_suffix("/main.rs").unwrap_or(path).into(),
        None => format!("src/bin/{}.rs", program["name"].as_str().unwrap()).into(),
    }
}

#[test]
fn a_target_that_is_not_tested_has_no_tests() {
    let is_untested = |target: &toml::Value| target.get("test").and_then(toml::Value::as_bool) == Some(false);
    let mut sources = Vec::new();
    for member in members() {
        let manifest = manifest(&member);
        let dir = root().join(&member);
        if manifest.get("lib").is_some_and(is_untested) {
            sources.push(dir.join("src"));
        }
        let programs = manifest.get("bin").and_then(toml::Value::as_array).into_iter().flatten();
        sources.extend(programs.filter(|program| is_untested(program)).map(|program| dir.join(source_of(program))));
    }
    assert!(sources.len() > 10, "{sources:?}");
    for source in sources {
        assert!(source.exists() && !has_tests(&source), "{} is not tested", source.display());
    }
}

#[test]
fn each_file_of_tests_is_a_part_of_a_program() {
    for dir in ["tests/tests", "rules/tests"].map(|dir| root().join(dir)) {
        let program = fs::read_to_string(dir.join("main.rs")).unwrap();
        for entry in entries(&dir) {
            let name = entry.file_stem().unwrap().to_str().unwrap();
            let is_own_program = dir.ends_with("tests/tests") && ["layers", "manual"].contains(&name);
            if has_tests(&entry) && !is_own_program {
                assert!(program.contains(&format!("mod {name};")), "{} is in no program", entry.display());
            }
        }
    }
}
