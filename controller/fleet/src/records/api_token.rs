//! API tokens: the credentials of people and scripts that have no certificate.

use std::{fmt, str::FromStr};

use types::Timestamp;

/// An API token as it is stored, without its secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApiToken {
    /// Unique in the site.
    pub name: String,
    /// SHA-256 of the secret, in hexadecimal.
    pub hash: String,
    /// What its holder may do.
    pub role: TokenRole,
    /// For a service: the actions whose work it may do. A `*` at the end stands for any text.
    /// For a token that a tenant has created: [`Self::MAY_RENEW`] or [`Self::MAY_DELEGATE`].
    pub actions: Vec<String>,
    /// For the roles `tenant` and `viewer`: the only tenant that it acts for, or reads.
    pub tenant: Option<String>,
    /// The author who created it.
    pub created_by: String,
    /// The hash of the token that it was created with, if any. It is revoked with that one.
    pub parent: Option<String>,
    /// When it was created.
    pub created_at: Timestamp,
    /// The end of its validity.
    pub expires_at: Timestamp,
    /// Its last use that the database has.
    pub last_used_at: Option<Timestamp>,
}

impl ApiToken {
    /// A token with this action can create tokens that expire after it.
    pub const MAY_RENEW: &str = "tokens.renew";
    /// A token with this action can create only tokens that expire with it or earlier.
    pub const MAY_DELEGATE: &str = "tokens.delegate";

    /// Returns true if its tenant has created it, and false if an operator has.
    #[must_use]
    pub fn is_created_by_tenant(&self) -> bool {
        self.tenant.is_some() && !self.actions.is_empty()
    }

    /// Returns true if it can create tokens that expire after it, on a site where tenants manage their tokens.
    #[must_use]
    pub fn is_renewable(&self) -> bool {
        self.role == TokenRole::Tenant
            && self.tenant.is_some()
            && self.actions.iter().all(|action| action == Self::MAY_RENEW)
    }

    /// Returns its name as its holder knows it, which is without the suffix `@TENANT`.
    #[must_use]
    pub fn own_name(&self) -> &str {
        let short = self.tenant.as_deref().and_then(|tenant| self.name.strip_suffix(tenant)?.strip_suffix('@'));
        short.unwrap_or(&self.name)
    }

    /// Its name in audit events and logs. The prefix keeps it apart from the names in certificates.
    #[must_use]
    pub fn author(&self) -> String {
        format!("token:{}", self.name)
    }

    /// Whether its validity has ended.
    #[must_use]
    pub fn has_expired(&self, now: Timestamp) -> bool {
        self.expires_at <= now
    }
}

/// The roles that a token can have: all but those of machines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TokenRole {
    /// Reads, and changes nothing.
    Viewer,
    /// May do everything.
    Operator,
    /// Manages instances.
    Tenant,
    /// Reports events and health.
    Observer,
    /// Does work orders.
    Service,
}

impl TokenRole {
    /// All roles.
    pub const ALL: [Self; 5] = [Self::Viewer, Self::Operator, Self::Tenant, Self::Observer, Self::Service];

    /// Its name in the API and in the database.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Viewer => "viewer",
            Self::Operator => "operator",
            Self::Tenant => "tenant",
            Self::Observer => "observer",
            Self::Service => "service",
        }
    }
}

impl fmt::Display for TokenRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for TokenRole {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let unknown = || format!("must be one of {}", Self::ALL.map(Self::name).join(", "));
        Self::ALL.into_iter().find(|role| role.name() == text).ok_or_else(unknown)
    }
}
