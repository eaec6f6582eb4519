//! The shipped pack with edits, and the controller's classes of actions. For the tests and the bench of proofs.

use std::path::Path;

use rules::{Impact, LoadOptions, RuleSet};

pub(crate) type Files = Vec<(String, String)>;

pub(crate) fn directory() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../managed_host"))
}

pub(crate) fn files() -> Files {
    rules::read_pack_files(directory(), "rhai", 1000).unwrap()
}

pub(crate) fn load(files: &Files) -> Result<RuleSet, String> {
    rules::load_files(files.clone(), &LoadOptions::default()).map_err(|faults| faults.to_string())
}

/// Loads a site's files over the shipped pack.
#[allow(dead_code, reason = "the bench of proofs has no site's files")]
pub(crate) fn load_site(own: &[(String, String)]) -> Result<RuleSet, String> {
    let shipped = files().into_iter().map(|(name, text)| (format!("{}{name}", rules::SHIPPED_DIR), text));
    let extends = ("extends.rhai".to_owned(), format!("extends(\"{}\");", env!("CARGO_PKG_VERSION")));
    load(&shipped.chain([extends]).chain(own.iter().cloned()).collect())
}

/// From the reference, which a test keeps equal to the controller's table.
pub(crate) fn impact(action: &str) -> Impact {
    let rows = include_str!("../../../docs/reference/actions.md").lines().filter_map(|row| row.strip_prefix("| `"));
    let row = rows.filter_map(|row| row.strip_prefix(action)?.strip_prefix("` | ")).next();
    match row.and_then(|row| row.split(" | ").nth(1)) {
        Some("destroys") => Impact::Destroys,
        Some("interrupts") => Impact::Interrupts,
        _ => Impact::Harmless,
    }
}
