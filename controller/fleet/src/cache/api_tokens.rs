//! The API tokens in memory, so that a call with one needs no statement.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use types::Timestamp;

use super::collection::Collection;
use crate::records::ApiToken;

/// The site's API tokens. Only the times of their last use are newer here than in the database.
#[derive(Debug, Default)]
pub struct ApiTokens {
    /// The tokens by hash, as the database has them.
    pub stored: Collection<ApiToken>,
    /// The last uses that this process has seen, by hash.
    uses: Mutex<HashMap<String, Timestamp>>,
}

impl ApiTokens {
    fn uses(&self) -> MutexGuard<'_, HashMap<String, Timestamp>> {
        self.uses.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The token with this hash, which may have expired.
    pub fn get(&self, hash: &str) -> Option<Arc<ApiToken>> {
        self.stored.get(hash).pop()
    }

    /// All tokens by name, each with its last use.
    pub fn all(&self) -> Vec<ApiToken> {
        let uses = self.uses().clone();
        let current = |token: Arc<ApiToken>| ApiToken {
            last_used_at: uses.get(&token.hash).copied().max(token.last_used_at),
            ..Arc::unwrap_or_clone(token)
        };
        let mut tokens: Vec<_> = self.stored.all().into_iter().map(current).collect();
        tokens.sort_by(|one, other| one.name.cmp(&other.name));
        tokens
    }

    /// Records a use of a token.
    pub fn note_use(&self, hash: &str, now: Timestamp) {
        if self.get(hash).is_some() {
            self.uses().entry(hash.to_owned()).and_modify(|last| *last = now.max(*last)).or_insert(now);
        }
    }

    /// The last uses that the database does not have yet, with the hashes of their tokens.
    pub fn unwritten_uses(&self) -> Vec<(String, Timestamp)> {
        let mut uses = self.uses();
        uses.retain(|hash, at| self.get(hash).is_some_and(|token| token.last_used_at < Some(*at)));
        Vec::from_iter(uses.clone())
    }
}
