//! Recognises a repeated request for a new VPC or partition by the id of what it has created.
//!
//! The first half of such an id is a digest of the tenant and the `Idempotency-Key`, and the second half is a digest of
//! these and the request. So nothing else is stored, a repeat is recognised for as long as the resource exists, also after
//! a change of it, and the same key with another request is told from a repeat.

use std::{collections::BTreeMap, fmt::Display, str::FromStr};

use sha2::{Digest as _, Sha256};
use uuid::{Builder, Uuid};

use super::{
    caller::Caller,
    detailed_error::{DetailedError, invalid_field},
    error::OpError,
    fields::required_text,
    tenant_name::TenantName,
};

const HEADER: &str = "Idempotency-Key";

/// The id for what a request with a key creates.
#[derive(Debug, Clone, Copy)]
pub(super) struct KeyedId(Uuid);

impl KeyedId {
    /// Returns `None` if the request has no key. The message must have no map, whose encoding has no fixed order.
    pub(super) fn of(
        caller: &Caller,
        tenant: &TenantName,
        request: &impl prost::Message,
    ) -> Result<Option<Self>, DetailedError> {
        Self::with_labels(caller, tenant, request, &BTreeMap::new())
    }

    /// Works like [`Self::of`] for a request whose map of labels was taken out of it.
    pub(super) fn with_labels(
        caller: &Caller,
        tenant: &TenantName,
        request: &impl prost::Message,
        labels: &BTreeMap<String, String>,
    ) -> Result<Option<Self>, DetailedError> {
        let Some(key) = caller.request_key() else { return Ok(None) };
        let key = required_text(HEADER, key)?;
        let of_key = Sha256::new_with_prefix(serde_json::json!([tenant.as_str(), key]).to_string());
        let mut of_request = of_key.clone().chain_update(request.encode_to_vec());
        for (key, value) in labels {
            of_request.update(serde_json::json!([key, value]).to_string());
        }
        let half = |hash: Sha256| u64::from_be_bytes(hash.finalize().first_chunk().copied().unwrap_or_default());
        let bytes = Uuid::from_u64_pair(half(of_key), half(of_request)).into_bytes();
        Ok(Some(Self(Builder::from_custom_bytes(bytes).into_uuid())))
    }

    /// Returns it as the id of a VPC or a partition.
    pub(super) fn typed<Id: FromStr<Err: Display>>(self) -> Result<Id, OpError> {
        self.0.to_string().parse().map_err(|error: Id::Err| OpError::Internal(error.to_string()))
    }

    /// Returns true if the same request has created the resource with this id, and an error if only the key was the same.
    pub(super) fn has_created(self, id: impl Display) -> Result<bool, DetailedError> {
        let Ok(id) = Uuid::try_parse(&id.to_string()) else { return Ok(false) };
        let (own_key, _) = self.0.as_u64_pair();
        let (other_key, _) = id.as_u64_pair();
        if own_key == other_key && id != self.0 {
            return Err(invalid_field(HEADER, "was used for another request"));
        }
        Ok(id == self.0)
    }
}
