//! What the linter finds, and where.

use std::fmt;

/// Everything that is wrong with a file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct LintError {
    /// The faults, at least one, in the order of the file's paths.
    pub faults: Vec<Fault>,
}

/// One fault, with its place in the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    /// Names from the root to the fault, separated by `/`, as in `/vrf/vpc_1/evpn`; empty if the file as a whole is at
    /// fault. `{set}` is left out.
    pub path: String,
    /// The fault in words, with the value that causes it.
    pub fault: String,
}

/// How many faults one message shows.
pub(crate) const SHOWN: usize = 10;

impl fmt::Display for LintError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, fault) in self.faults.iter().take(SHOWN).enumerate() {
            let separator = if index == 0 { "" } else { "; " };
            write!(f, "{separator}{fault}")?;
        }
        match self.faults.len().saturating_sub(SHOWN) {
            0 => Ok(()),
            more => write!(f, "; and {more} more"),
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.path.is_empty() { f.write_str(&self.fault) } else { write!(f, "{}: {}", self.path, self.fault) }
    }
}
