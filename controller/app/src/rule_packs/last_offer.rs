//! The pack that was submitted last, also in a dry run, with what it would change. Kept in memory, for the web page.

use std::sync::{Arc, OnceLock};

use rules::{Change, RuleSet};
use types::Timestamp;

use super::proposal::Verdict;

/// Hosts that are kept of each list in a verdict.
pub(crate) const MAX_HOSTS: usize = 100;

/// A submitted pack, as it was judged.
#[derive(Debug)]
pub struct LastOffer {
    /// When it was submitted.
    pub at: Timestamp,
    /// Who submitted it, and why; empty if it was read from the configured directory.
    pub author: String,
    /// As its author gave it; may be empty.
    pub reason: String,
    /// The rules that were active then.
    pub base: Arc<RuleSet>,
    /// With only the first of the hosts; those of tenants come first.
    pub verdict: Verdict,
    /// Number of all hosts that it decides differently.
    pub changed_hosts: usize,
    /// Those of them that have an instance.
    pub changed_tenant_hosts: usize,
    /// `None` if it was refused.
    pub(super) rules: Option<Arc<RuleSet>>,
    pub(super) diff: OnceLock<Vec<Change>>,
}

impl LastOffer {
    /// How it differs from the rules that were active; empty if it was refused.
    pub fn diff(&self) -> &[Change] {
        self.diff.get_or_init(|| self.rules.as_ref().map(|new| rules::diff(&self.base, new)).unwrap_or_default())
    }
}
