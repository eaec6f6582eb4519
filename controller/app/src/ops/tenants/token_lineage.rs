//! Which token was created with which.
//!
//! # Invariant
//!
//! A valid token has all its ancestors in the database, also the expired ones.
//!
//! # The failure that it prevents
//!
//! A tenant's token can expire after the one that created it. Whoever holds a leaked token could create a second one, a
//! third with that, and let the second expire. If that were then deleted, revoking the first would miss the third.

use std::collections::{BTreeMap, BTreeSet};

use fleet::ApiToken;
use types::Timestamp;

/// Returns the hashes of the tokens that must stay: the valid ones, and their ancestors.
pub(super) fn needed(tokens: &[ApiToken], now: Timestamp) -> BTreeSet<String> {
    let by_hash: BTreeMap<&String, &ApiToken> = tokens.iter().map(|token| (&token.hash, token)).collect();
    let mut pending: Vec<&ApiToken> = tokens.iter().filter(|token| !token.has_expired(now)).collect();
    let mut needed = BTreeSet::new();
    while let Some(token) = pending.pop() {
        if needed.insert(token.hash.clone()) {
            pending.extend(token.parent.as_ref().and_then(|parent| by_hash.get(parent).copied()));
        }
    }
    needed
}

/// Returns a token, and then all that descend from it.
pub(super) fn with_descendants<'a>(tokens: &'a [ApiToken], first: &'a ApiToken) -> Vec<&'a ApiToken> {
    let mut pending = vec![first];
    let mut family = Vec::new();
    while let Some(token) = pending.pop() {
        pending.extend(tokens.iter().filter(|child| child.parent.as_ref() == Some(&token.hash)));
        family.push(token);
    }
    family
}
