//! Tenants, with their tokens, quotas and usage.

pub(super) mod accounts;
mod api_tokens;
pub(super) mod capacity;
mod token_lineage;
pub(super) mod usage;
