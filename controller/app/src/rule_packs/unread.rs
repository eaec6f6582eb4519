//! Finds the files of a directory that look like a part of its rules or tests, and are not read.

use std::{
    fs,
    path::{Path, PathBuf},
};

use rules::{Diagnostic, Place};

/// Folders are searched so deep, and so many entries are looked at. The directory can be a whole repository.
const MAX_DEPTH: usize = 3;
const MAX_ENTRIES: usize = 10_000;
/// A YAML file outside `tests` looks like a test if it begins with cases within so many bytes.
const MAX_TEST_BYTES: u64 = 1 << 20;

/// Returns a warning for each such file, sorted by their paths.
#[must_use]
pub fn unread_files(dir: &Path) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
    let mut folders = vec![PathBuf::new()];
    let mut entries_left = MAX_ENTRIES;
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(dir.join(&folder)).into_iter().flatten().flatten().take(entries_left) {
            entries_left -= 1;
            let name = entry.file_name().to_string_lossy().into_owned();
            let path = folder.join(&name);
            if !entry.path().is_dir() {
                warnings.extend(hint_for(dir, &folder, &name).map(|hint| warning(&path, hint)));
            } else if !name.starts_with('.') && path.components().count() <= MAX_DEPTH {
                folders.push(path);
            }
        }
    }
    warnings.sort_by(|one, other| one.place.cmp(&other.place));
    warnings
}

/// Writes those warnings to the log.
pub(super) fn warn_of_unread_files(dir: &Path) {
    for warning in unread_files(dir) {
        tracing::warn!(dir = %dir.display(), "{warning}");
    }
}

/// Says where a file belongs, or returns `None` if it is read or is nothing of the kind.
fn hint_for(dir: &Path, folder: &Path, name: &str) -> Option<&'static str> {
    // Archives from macOS and editors leave these.
    if name.starts_with("._") || name.starts_with(".#") || name.ends_with(['~', '#']) || name.ends_with(".swp") {
        return None;
    }
    let lower = name.to_lowercase();
    let has_ending = |ending: &str| lower.split('.').skip(1).any(|part| part.trim() == ending);
    let is_read =
        |place: &str, ending: &str| folder == Path::new(place) && name.ends_with(ending) && !name.starts_with('.');
    if ["rhai", "rahi", "rhia"].into_iter().any(has_ending) && !is_read("", ".rhai") {
        return Some(
            "rules are the files directly in the directory whose names end with `.rhai` and begin with no dot",
        );
    }
    let has_cases = || {
        let text = types::read_document(&dir.join(folder).join(name), MAX_TEST_BYTES).unwrap_or_default();
        text.lines().any(|line| line.starts_with("cases:"))
    };
    let is_yaml = has_ending("yaml") || has_ending("yml");
    if is_yaml
        && !is_read("tests", ".yaml")
        && (folder.starts_with("tests") || folder.starts_with("test") || has_cases())
    {
        return Some("tests are the files directly in `tests` whose names end with `.yaml` and begin with no dot");
    }
    None
}

fn warning(path: &Path, hint: &str) -> Diagnostic {
    Diagnostic {
        place: Place { file: path.display().to_string().into(), line: 0, column: 0 },
        check: "unread-file",
        message: "this file is not read".to_owned(),
        hint: hint.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_with_a_nearly_right_name_or_place_are_named() {
        let dir = tempfile::tempdir().unwrap();
        let named = [
            ".freeze.rhai",
            "Freeze.RHAI",
            "cases.yaml",
            "freeze.rhai.txt",
            "site/freeze.rhai",
            "test/a.yaml",
            "tests/a.yml",
            "tests/freeze.rhai",
            "tests/more/a.yaml",
        ];
        let others =
            ["main.rhai", "._main.rhai", ".#main.rhai", "main.rhai~", "tests/a.yaml", ".git/a.rhai", "README.md"];
        for name in named.iter().chain(&others) {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "cases:\n").unwrap();
        }
        fs::write(dir.path().join("site.yaml"), "hosts: []\n").unwrap();
        assert_eq!(Vec::from_iter(unread_files(dir.path()).iter().map(|one| one.place.to_string())), named);
        let read = super::super::read_pack_dir(dir.path()).unwrap();
        assert_eq!(Vec::from_iter(read.iter().map(|file| file.path.as_str())), ["main.rhai", "tests/a.yaml"]);
    }
}
