//! A tenant's name.
//!
//! Requests and records have a tenant as text, where an empty text can mean "not given", "all tenants" or "the site". Code
//! that decides by a tenant takes a [`TenantName`] instead, and an `Option` of it where there may be none.

use std::{fmt, sync::Arc};

/// The name of one tenant.
///
/// It has no rules of syntax. An allocation creates the tenant that it names, so stored names can be longer than
/// `create_tenant` allows, and can have `@` or spaces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TenantName(Arc<str>);

impl TenantName {
    /// Takes a name that is always present, as in a role or an instance.
    #[must_use]
    pub fn new(name: &str) -> Self {
        Self(name.into())
    }

    /// Reads a field that is empty if it names no tenant.
    #[must_use]
    pub fn from_optional(text: &str) -> Option<Self> {
        if text.is_empty() { None } else { Some(Self::new(text)) }
    }

    /// Returns the name as records and the database have it.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns true if a record's `tenant` field names this tenant.
    #[must_use]
    pub fn is(&self, stored: &str) -> bool {
        self.as_str() == stored
    }
}

impl fmt::Display for TenantName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
