//! The pack that was submitted last, also in a dry run, with what it would change. Kept in memory, for the web page.

use std::sync::{Arc, OnceLock, PoisonError};

use rules::{Change, RuleSet};

use super::{RulePacks, Verdict};
use crate::Timestamp;
use store::Author;

/// Hosts that are kept of each list in a verdict.
const MOST_HOSTS: usize = 100;

/// A submitted pack, as it was judged.
#[derive(Debug)]
pub struct LastOffer {
    pub at: Timestamp,
    /// Who submitted it, and why; empty if it was read from the configured directory.
    pub author: String,
    pub reason: String,
    /// The rules that were active then.
    pub base: Arc<RuleSet>,
    /// With only the first of the hosts.
    pub verdict: Verdict,
    /// Number of all hosts whose decision it changes.
    pub changed_hosts: usize,
    /// `None` if it was refused.
    rules: Option<Arc<RuleSet>>,
    diff: OnceLock<Vec<Change>>,
}

impl LastOffer {
    /// How it differs from the rules that were active; empty if it was refused.
    pub fn diff(&self) -> &[Change] {
        self.diff.get_or_init(|| self.rules.as_ref().map(|new| rules::diff(&self.base, new)).unwrap_or_default())
    }
}

impl RulePacks {
    /// The pack that was submitted last since the controller started.
    pub fn last_offer(&self) -> Option<Arc<LastOffer>> {
        self.rules.last_offer.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn note_offer(&self, author: Option<&Author>, verdict: &Verdict, rules: Option<&Arc<RuleSet>>) {
        let (author, changed_hosts, mut verdict) =
            (author.cloned().unwrap_or_default(), verdict.changes.len(), verdict.clone());
        verdict.changes = verdict.changes.drain(..).take(MOST_HOSTS).collect();
        verdict.stranded = verdict.stranded.drain(..).take(MOST_HOSTS).collect();
        let offer = LastOffer {
            at: Timestamp::now(),
            author: author.name,
            reason: author.reason,
            base: self.rules.current(),
            verdict,
            changed_hosts,
            rules: rules.cloned(),
            diff: OnceLock::new(),
        };
        *self.rules.last_offer.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(offer));
    }
}
