//! The API tokens in memory, so that a call with one needs no statement.

use std::{
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use arc_swap::ArcSwap;
use types::Timestamp;

use crate::records::ApiToken;

/// The site's API tokens. Only the times of their last use are newer here than in the database.
#[derive(Debug, Default)]
pub struct ApiTokens(ArcSwap<HashMap<String, Entry>>);

#[derive(Debug)]
struct Entry {
    token: Arc<ApiToken>,
    /// The last use that this process has seen, in microseconds; 0 for none.
    used_at: Arc<AtomicU64>,
}

impl Entry {
    /// The last use, if the database does not have it yet.
    fn unwritten_use(&self) -> Option<Timestamp> {
        let used_at = Timestamp::from_micros(self.used_at.load(Ordering::Relaxed));
        (used_at > self.token.last_used_at.unwrap_or_default()).then_some(used_at)
    }
}

impl ApiTokens {
    /// The token with this hash, which may have expired.
    pub fn get(&self, hash: &str) -> Option<Arc<ApiToken>> {
        self.0.load().get(hash).map(|entry| Arc::clone(&entry.token))
    }

    /// All tokens by name, each with its last use.
    pub fn all(&self) -> Vec<ApiToken> {
        let current = |entry: &Entry| ApiToken {
            last_used_at: entry.unwritten_use().or(entry.token.last_used_at),
            ..ApiToken::clone(&entry.token)
        };
        let mut tokens: Vec<_> = self.0.load().values().map(current).collect();
        tokens.sort_by(|one, other| one.name.cmp(&other.name));
        tokens
    }

    /// Records a use of a token.
    pub fn note_use(&self, hash: &str, now: Timestamp) {
        if let Some(entry) = self.0.load().get(hash) {
            entry.used_at.fetch_max(now.micros(), Ordering::Relaxed);
        }
    }

    /// The last uses that the database does not have yet, with the hashes of their tokens.
    pub fn unwritten_uses(&self) -> Vec<(String, Timestamp)> {
        self.0.load().iter().filter_map(|(hash, entry)| Some((hash.clone(), entry.unwritten_use()?))).collect()
    }

    /// Takes the tokens of the database, and keeps the recorded uses of those that remain.
    pub(super) fn replace(&self, tokens: Vec<ApiToken>) {
        let former = self.0.load_full();
        let entry = |token: ApiToken| {
            let used_at = former.get(&token.hash).map(|entry| Arc::clone(&entry.used_at)).unwrap_or_default();
            (token.hash.clone(), Entry { token: Arc::new(token), used_at })
        };
        self.0.store(Arc::new(tokens.into_iter().map(entry).collect()));
    }
}
