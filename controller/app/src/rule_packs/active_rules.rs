//! Which rule set decides a host, which can change at runtime, and the results of submitted packs.

use std::sync::{Arc, Mutex, PoisonError};

use arc_swap::ArcSwap;
use fleet::{HostRecord, SiteCache};
use rules::RuleSet;

use super::{choice::PackChoice, last_offer::LastOffer};

/// The active rule set and that of a canary, which can be replaced at runtime, and the results of submitted packs.
#[derive(Debug)]
pub struct ActiveRules {
    choice: ArcSwap<PackChoice>,
    offers: Mutex<Offers>,
    pub(super) last_offer: Mutex<Option<Arc<LastOffer>>>,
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
        let choice = PackChoice { active: rules.into(), canary: None };
        Self { choice: ArcSwap::from_pointee(choice), offers: Mutex::default(), last_offer: Mutex::default() }
    }

    /// The active rules. For questions about a host, use [`Self::of`].
    #[must_use]
    pub fn current(&self) -> Arc<RuleSet> {
        Arc::clone(&self.choice.load().active)
    }

    /// The rules that decide a host. A decision uses the same set from beginning to end.
    #[must_use]
    pub fn of(&self, record: &HostRecord) -> Arc<RuleSet> {
        Arc::clone(self.choice.load().of(record))
    }

    /// Whether the rules with this hash no longer decide the host, so that their decision has to be made again.
    pub(crate) fn replaced_since(&self, record: &HostRecord, hash: &str) -> bool {
        self.choice.load().of(record).hash() != hash
    }

    /// Returns how many hosts count against the limit for concurrent updates. A state counts if the active pack or that of
    /// a canary has it for an update.
    #[must_use]
    pub fn hosts_updating(&self, cache: &SiteCache) -> u64 {
        let choice = self.choice.load();
        cache.hosts_updating_in(&|state| {
            choice.active.purposes().is_update(state)
                || choice.canary.as_ref().is_some_and(|canary| canary.rules.purposes().is_update(state))
        })
    }

    /// Number of hosts of the running canary.
    pub fn canary_hosts(&self) -> usize {
        let choice = self.choice.load();
        choice.canary.as_ref().filter(|canary| canary.is_running()).map_or(0, |canary| canary.stored.hosts.len())
    }

    pub(super) fn choice(&self) -> Arc<PackChoice> {
        self.choice.load_full()
    }

    /// Lets other rules decide, and returns the former ones. Their decisions that are not committed yet are made again.
    pub(super) fn swap(&self, choice: impl Into<Arc<PackChoice>>) -> Arc<PackChoice> {
        self.choice.swap(choice.into())
    }

    /// Records that the last submitted pack is active.
    pub fn took(&self) {
        let mut offers = self.offers.lock().unwrap_or_else(PoisonError::into_inner);
        offers.taken += 1;
        offers.refusal = None;
    }

    /// Records that no newer rules are waiting, although none were activated.
    pub(super) fn end_refusal(&self) {
        self.offers.lock().unwrap_or_else(PoisonError::into_inner).refusal = None;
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
