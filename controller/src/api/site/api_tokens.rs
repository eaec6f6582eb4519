//! API tokens on the wire.

use app::ops::Operations;
use fleet::ApiToken;
use proto::site;
use types::Timestamp;

use super::summary::time_text;

pub(super) fn token_to_proto(ops: &Operations, token: ApiToken) -> site::ApiToken {
    site::ApiToken {
        suspended: ops.is_token_suspended(&token),
        renewable: ops.is_token_renewable(&token),
        expired: token.has_expired(Timestamp::now()),
        role: token.role.to_string(),
        created_at: token.created_at.to_string(),
        expires_at: token.expires_at.to_string(),
        last_used_at: time_text(token.last_used_at),
        name: token.name,
        actions: if token.tenant.is_none() { token.actions } else { Vec::new() },
        tenant: token.tenant.unwrap_or_default(),
        created_by: token.created_by,
    }
}
