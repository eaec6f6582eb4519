//! The active rule set, which can be replaced at runtime, and the results of submitted packs.

use std::sync::{Arc, Mutex, PoisonError};

use arc_swap::ArcSwap;
use rules::RuleSet;

/// The active rule set, which can be replaced at runtime, and the results of submitted packs.
#[derive(Debug)]
pub struct ActiveRules {
    current: ArcSwap<RuleSet>,
    offers: Mutex<Offers>,
}

/// Results of packs that were submitted since the controller started.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Offers {
    /// Number of activated packs.
    pub taken: u64,
    /// Number of refused packs.
    pub refused: u64,
    /// Why the last pack was refused, which makes the active one stale. `None` if it was activated.
    pub refusal: Option<String>,
}

impl ActiveRules {
    /// Starts with these rules.
    #[must_use]
    pub fn new(rules: impl Into<Arc<RuleSet>>) -> Self {
        Self { current: ArcSwap::new(rules.into()), offers: Mutex::default() }
    }

    /// The active rules. A decision uses the same set from beginning to end.
    #[must_use]
    pub fn current(&self) -> Arc<RuleSet> {
        self.current.load_full()
    }

    /// Whether the rules with this hash are no longer active, so that their decisions have to be made again.
    pub(crate) fn replaced_since(&self, hash: &str) -> bool {
        self.current.load().hash() != hash
    }

    /// Activates other rules. Decisions of the former ones that are not committed yet are made again.
    pub(crate) fn swap(&self, rules: Arc<RuleSet>) {
        self.current.store(rules);
    }

    /// Records that the last submitted pack is active.
    pub fn took(&self) {
        let mut offers = self.offers.lock().unwrap_or_else(PoisonError::into_inner);
        offers.taken += 1;
        offers.refusal = None;
    }

    /// Records that a submitted pack was refused.
    pub fn refuse(&self, why: String) {
        let mut offers = self.offers.lock().unwrap_or_else(PoisonError::into_inner);
        offers.refused += 1;
        offers.refusal = Some(why);
    }

    /// Results of submitted packs.
    #[must_use]
    pub fn offers(&self) -> Offers {
        self.offers.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
