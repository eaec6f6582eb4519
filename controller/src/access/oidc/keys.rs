//! The keys with which an issuer signs. Pure.

use jsonwebtoken::{
    AlgorithmFamily, DecodingKey,
    jwk::{Jwk, PublicKeyUse},
};
use serde_json::Value;

/// Each with its id, if it has one.
#[derive(Debug)]
pub(super) struct Keys(Vec<(Option<String>, DecodingKey)>);

impl Keys {
    /// From a JWK set. It leaves out keys for encryption, those of unknown kinds, and secrets, which all could read.
    pub(super) fn of(set: &Value) -> Self {
        let usable = |jwk: &Value| {
            let jwk: Jwk = serde_json::from_value(jwk.clone()).ok()?;
            let key = DecodingKey::from_jwk(&jwk).ok().filter(|key| key.family() != AlgorithmFamily::Hmac)?;
            jwk.common.public_key_use.is_none_or(|it| it == PublicKeyUse::Signature).then_some((jwk.common.key_id, key))
        };
        Self(set["keys"].as_array().into_iter().flatten().filter_map(usable).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The key that a token names; the only one if it names none.
    pub(super) fn get(&self, id: Option<&str>) -> Option<&DecodingKey> {
        match (&self.0[..], id) {
            ([(_, only)], None) => Some(only),
            (all, _) => all.iter().find(|(known, _)| id.is_some() && known.as_deref() == id).map(|(_, key)| key),
        }
    }
}
