//! Whose resources a state has.
//!
//! Most resources have their names as ids. With the token of another tenant, or at another site, the provider would find
//! that tenant's resources under the same names, and change or delete them.

use std::fmt;

use serde_json::{Value as Json, json};

/// A tenant of one site. The time of its creation stands for the site, because that outlasts a new URL, a failover and
/// a restore.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Owner {
    pub(crate) tenant: String,
    pub(crate) created_at: String,
}

impl Owner {
    /// Returns `None` for the state of a release that has stored no owner.
    pub(crate) fn decode(json: &Json) -> Option<Self> {
        let tenant = json["tenant"].as_str()?.to_owned();
        let created_at = json["created_at"].as_str().unwrap_or_default().to_owned();
        Some(Self { tenant, created_at })
    }

    pub(crate) fn encode(&self) -> Json {
        json!({"tenant": self.tenant, "created_at": self.created_at})
    }
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the tenant `{}` that its site created at {}", self.tenant, self.created_at)
    }
}
