//! What a host remembers of the requests for its server.

use fleet::{
    TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use serde::{Deserialize, Serialize};

/// A restart or a reinstallation that came with an idempotency key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KeyedRequest {
    /// The digest of the key and the instance's id.
    pub(crate) key: String,
    /// The digest of what was asked for.
    pub(crate) content: String,
}

impl KeyedRequest {
    /// The host's last requests with a key, the newest first.
    pub(crate) const FINDING: TypedFinding<Vec<Self>> = TypedFinding::declare(
        Stored::named("server.keyed_requests"),
        Repair::Discard("a repeated restart or reinstallation is carried out again"),
        Times::None,
        End::Instance,
    );
}
