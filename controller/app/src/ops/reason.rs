//! The reasons by which clients tell refusals apart.

/// Why a call was refused. Clients decide by its word, so a word never changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Reason {
    /// Too few hosts are free together.
    NoCapacity,
    /// The tenant would have more hosts than its quota allows.
    QuotaExceeded,
    /// Another limit is reached, or a pool is used up.
    LimitReached,
    /// Something else has the name.
    NameTaken,
    /// A field names something that does not exist.
    UnknownName,
    /// A field names a tenant that does not exist.
    UnknownTenant,
    /// The resource that the call is about does not exist.
    NotFound,
    /// The resource has changed since the client read it.
    StaleVersion,
    /// The request is invalid.
    Invalid,
    /// The caller may not do this.
    Forbidden,
    /// Something still depends on the resource.
    InUse,
    /// The server is protected against deletion and reinstallation.
    Protected,
    /// Only a reinstallation, which overwrites the server's system, can make this change.
    NeedsReinstall,
    /// The state of the site does not allow it, and no other reason fits.
    Refused,
    /// The same call can succeed later.
    TryAgain,
    /// The controller or its database has failed.
    Internal,
    /// The credentials are missing, or are not valid.
    Unauthenticated,
}

impl Reason {
    /// Returns the word that the API sends as `reason`.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::NoCapacity => "no_capacity",
            Self::QuotaExceeded => "quota_exceeded",
            Self::LimitReached => "limit_reached",
            Self::NameTaken => "name_taken",
            Self::UnknownName => "unknown_name",
            Self::UnknownTenant => "unknown_tenant",
            Self::NotFound => "not_found",
            Self::StaleVersion => "stale_version",
            Self::Invalid => "invalid",
            Self::Forbidden => "forbidden",
            Self::InUse => "in_use",
            Self::Protected => "protected",
            Self::NeedsReinstall => "needs_reinstall",
            Self::Refused => "refused",
            Self::TryAgain => "try_again",
            Self::Internal => "internal",
            Self::Unauthenticated => "unauthenticated",
        }
    }
}
