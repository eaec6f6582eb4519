//! Reads and writes the `based_on` line in the text of a whole pack. An upgrade cannot ask the loaded rules for it, because
//! it also has to work on a pack that does not load. Pure.

use std::collections::BTreeSet;

use store::PackFile;

use super::paths::is_script;

/// The shipped file that has the line, and nothing else.
pub(super) const RELEASE_FILE: &str = "based_on.rhai";

/// Returns the releases that the lines of a pack state. A pack that loads has at most one.
pub(super) fn stated_releases(files: &[PackFile]) -> BTreeSet<&str> {
    let scripts = files.iter().filter(|file| is_script(&file.path));
    scripts.flat_map(|file| rules::stated_releases(&file.text)).collect()
}

/// Returns a pack with `release` in its `based_on` line. A pack without the line gets `shipped_text` in [`RELEASE_FILE`].
pub(super) fn with_release(own: &[PackFile], release: &str, shipped_text: &str) -> Vec<PackFile> {
    let mut files = own.to_vec();
    if stated_releases(own).is_empty() {
        match files.iter_mut().find(|file| file.path == RELEASE_FILE) {
            Some(file) => file.text += &format!("\n{shipped_text}"),
            None => files.push(PackFile { path: RELEASE_FILE.to_owned(), text: shipped_text.to_owned() }),
        }
        return files;
    }
    for file in files.iter_mut().filter(|file| is_script(&file.path)) {
        file.text = rules::with_release(&file.text, release);
    }
    files
}
