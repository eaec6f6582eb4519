//! A linter for NVUE's files: finds what NVUE would refuse, or accept and ignore. `render` calls it for everything that
//! it writes.
//!
//! A file is read strictly (duplicate keys are faults), no value may be null, all keys and values must be known to the
//! releases of Cumulus Linux that HBN is built on, or be HBN's own, and every VRF, VNI, access list, policy and peer
//! group that is referred to must be defined.

mod error;
mod kinds;
mod read;
mod references;
mod schema;
mod tree;

pub(crate) use error::{Fault, LintError, SHOWN};
pub(crate) use tree::{Conflict, Key, Node, yaml_value};

/// Checks the text of a file for `nv config replace`: a list of maps with `header` and `set`, or one such map.
///
/// # Errors
/// With every fault that was found; a file that does not load has one.
pub fn check(text: &str) -> Result<(), LintError> {
    read(text).map(drop)
}

/// Checks a text and returns its settings as a tree.
pub(crate) fn read(text: &str) -> Result<Node, LintError> {
    let mut faults = Vec::new();
    let root = read::settings(text, &mut faults);
    if faults.is_empty() {
        schema::check(&root, &mut faults);
        references::check(&root, &mut faults);
    }
    if faults.is_empty() { Ok(root) } else { Err(LintError { faults }) }
}

/// The settings of a text that the agent has written itself, which may have keys that templates must not use.
pub(crate) fn read_unchecked(text: &str) -> Option<Node> {
    let mut faults = Vec::new();
    let settings = read::settings(text, &mut faults);
    faults.is_empty().then_some(settings)
}
