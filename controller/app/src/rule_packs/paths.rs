//! Tells a pack's rule files from its tests.

/// True if the file at this path of a pack has rules.
pub(super) fn is_script(path: &str) -> bool {
    path.ends_with(".rhai")
}
