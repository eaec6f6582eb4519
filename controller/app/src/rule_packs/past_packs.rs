//! The packs that made recorded decisions. A record has only the decision, so a replay asks them for the other views.

use std::{collections::HashMap, sync::Arc};

use rules::{LoadOptions, RuleSet};
use store::{PackFile, StoreError};
use types::Timestamp;

use super::{files::compile, handle::RulePacks};

/// Activations, and canaries, whose packs are read.
const MAX_PACKS: u32 = 8;

/// Packs by their hash. Each is loaded when it is first needed.
pub(super) struct PastPacks {
    pub(super) active: Arc<RuleSet>,
    options: LoadOptions,
    unloaded: HashMap<String, Vec<PackFile>>,
    loaded: HashMap<String, RuleSet>,
}

impl RulePacks {
    /// The last packs that have decided hosts from `since` on.
    pub(super) async fn past_packs(&self, since: Timestamp) -> Result<PastPacks, StoreError> {
        let (active, mut tx) = (self.rules.current(), self.store.read().await?);
        let (uses, canaries) = (tx.pack_uses(MAX_PACKS).await?, tx.canaries(MAX_PACKS).await?);
        // The next one was active at `since`.
        let later = uses.iter().take_while(|used| used.at >= since).count();
        let tried = canaries.into_iter().filter(|canary| canary.end.as_ref().is_none_or(|end| end.at >= since));
        let hashes: Vec<String> =
            uses.into_iter().take(later + 1).map(|used| used.hash).chain(tried.map(|canary| canary.hash)).collect();
        let mut unloaded = HashMap::new();
        for hash in hashes {
            if hash != active.hash() {
                unloaded.extend(tx.pack(&hash).await?.map(|pack| (pack.hash, pack.files)));
            }
        }
        Ok(PastPacks { active, options: self.settings.options.clone(), unloaded, loaded: HashMap::new() })
    }
}

impl PastPacks {
    /// The active pack stands in for one that was not read, or no longer loads.
    pub(super) fn of(&mut self, hash: &str) -> &RuleSet {
        if let Some(Ok(rules)) = self.unloaded.remove(hash).map(|files| compile(&files, &self.options)) {
            self.loaded.insert(hash.to_owned(), rules);
        }
        self.loaded.get(hash).unwrap_or(&self.active)
    }
}
