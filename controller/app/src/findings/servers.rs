//! What a host remembers of the requests for its server.

use fleet::{InstanceId, TypedFinding};
use serde::{Deserialize, Serialize};

/// The instance whose host an operator has last had turned off. A stop or a start of the server removes it.
pub(crate) const OPERATOR_STOP: TypedFinding<InstanceId> = TypedFinding::named("server.operator_stop");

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
    pub(crate) const FINDING: TypedFinding<Vec<Self>> = TypedFinding::named("server.keyed_requests");
}
