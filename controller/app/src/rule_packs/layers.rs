//! Joins a site's directory with the shipped pack that it extends. Pure.
//!
//! **Invariant.** A pack is hashed and stored with its shipped rules, below [`SHIPPED_DIR`]. So no later build of the
//! controller changes what a stored pack decides.

use rules::{Diagnostic, LoadError, Place, SHIPPED_DIR, extends_line};
use store::PackFile;

use super::shipped::{ShippedPack, extension_of};

/// True for a shipped file below a site's directory.
#[must_use]
pub fn is_shipped_layer(path: &str) -> bool {
    path.starts_with(SHIPPED_DIR)
}

/// Returns a site's files together with the shipped rules that they extend. A whole pack stays as it is, and so does one
/// that has its shipped rules already.
///
/// # Errors
/// If this build does not have the pack of that release.
pub fn with_shipped_layer(mut files: Vec<PackFile>) -> Result<Vec<PackFile>, LoadError> {
    if files.iter().any(|file| is_shipped_layer(&file.path)) {
        return Ok(files);
    }
    let Some((file, release)) = extension_of(&files) else { return Ok(files) };
    let shipped = ShippedPack::of_release(release).ok_or_else(|| unknown_release(file, release))?;
    let below = |file: PackFile| PackFile { path: format!("{SHIPPED_DIR}{}", file.path), ..file };
    files.extend(shipped.scripts().into_iter().map(below));
    files.sort_by(|one, other| one.path.cmp(&other.path));
    Ok(files)
}

/// Is like [`with_shipped_layer`], but leaves the error to the loading of the files.
pub(super) fn completed(files: Vec<PackFile>) -> Vec<PackFile> {
    with_shipped_layer(files.clone()).unwrap_or(files)
}

fn unknown_release(file: &PackFile, release: &str) -> LoadError {
    let line = extends_line(&file.text).map_or(1, |(number, _)| number);
    let fault = Diagnostic {
        place: Place { file: file.path.as_str().into(), line, column: 1 },
        check: "extends",
        message: format!("this program does not have the rules of release `{}`", types::excerpt(release)),
        hint: format!("it is of release {}: name that, or upgrade the program", ShippedPack::CURRENT_RELEASE),
    };
    LoadError { diagnostics: vec![fault], sources: [(file.path.as_str().into(), file.text.as_str().into())].into() }
}
