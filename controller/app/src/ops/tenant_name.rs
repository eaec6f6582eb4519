//! The types that say whose something is. They build on [`TenantName`].
//!
//! Requests and stored rows have a tenant as text, where an empty text means "not given", "all tenants" or "the site",
//! depending on the place. Code that took one meaning for another would show a tenant everybody's resources, or let it
//! change the site's. So an operation converts the text when it reads the request, decides with these types, and converts
//! back only for the store.

use std::fmt;

pub(super) use fleet::TenantName;

/// Says whose resources a request asks for. A filter grants nothing: the caller must also see them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum TenantFilter {
    All,
    Only(TenantName),
}

impl TenantFilter {
    /// Reads a field that is empty if the request asks for all tenants.
    pub(super) fn from_request(text: &str) -> Self {
        TenantName::from_optional(text).map_or(Self::All, Self::Only)
    }

    pub(super) fn includes(&self, owner: &str) -> bool {
        match self {
            Self::All => true,
            Self::Only(tenant) => tenant.is(owner),
        }
    }

    /// Returns the filter as the store's queries take it.
    pub(super) fn as_query(&self) -> &str {
        match self {
            Self::All => "",
            Self::Only(tenant) => tenant.as_str(),
        }
    }
}

/// Says who owns an image or an SSH key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Owner {
    /// Every tenant can use what the site owns, and none can change it.
    Site,
    Tenant(TenantName),
}

impl Owner {
    /// Returns the owner as `NamedItem::tenant` and the database have it.
    pub(super) fn as_stored(&self) -> &str {
        match self {
            Self::Site => "",
            Self::Tenant(tenant) => tenant.as_str(),
        }
    }
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Site => f.write_str("the site"),
            Self::Tenant(tenant) => f.write_str(tenant.as_str()),
        }
    }
}

/// The name of a VPC or a security group within a tenant. It is stored as `NAME@TENANT` if the tenant has created it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ScopedName<'n, 't> {
    pub(super) name: &'n str,
    pub(super) tenant: &'t TenantName,
}

impl<'n, 't> ScopedName<'n, 't> {
    pub(super) const SEPARATOR: char = '@';

    /// Reads a stored name, or returns `None` if it lacks this tenant's suffix. The tenant has to be known beforehand,
    /// because both an operator's names and tenants' names can contain `@`.
    pub(super) fn from_stored(stored: &'n str, tenant: &'t TenantName) -> Option<Self> {
        let name = stored.strip_suffix(tenant.as_str())?.strip_suffix(Self::SEPARATOR)?;
        Some(Self { name, tenant })
    }

    /// Returns the name by which a tenant knows a resource that is stored as `stored`.
    pub(super) fn as_known(stored: &'n str, tenant: &'t TenantName) -> Self {
        Self::from_stored(stored, tenant).unwrap_or(Self { name: stored, tenant })
    }

    pub(super) fn to_stored(self) -> String {
        format!("{}{}{}", self.name, Self::SEPARATOR, self.tenant)
    }

    /// Returns the stored names that this name can stand for: first as an operator would have created it, then as the
    /// tenant would have. Either can belong to another tenant, so the owner of what is found has to be checked.
    pub(super) fn candidates(self) -> [String; 2] {
        [self.name.to_owned(), self.to_stored()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scoped_name_is_read_back_whatever_its_tenant_is_called() {
        for text in ["acme", "ops@acme.example", " Acme GmbH ", "ünï", "@", &"x".repeat(256)] {
            let tenant = &TenantName::from_optional(text).unwrap();
            let scoped = ScopedName { name: "blue", tenant };
            assert_eq!(scoped.to_stored(), format!("blue@{text}"));
            assert_eq!(ScopedName::from_stored(&scoped.to_stored(), tenant), Some(scoped));
        }
    }

    #[test]
    fn only_the_whole_suffix_scopes_a_name() {
        for stored in ["blue", "acme", "blueacme", "blue@notacme", "blue@acme2", "blue@Acme"] {
            assert_eq!(ScopedName::from_stored(stored, &TenantName::new("acme")), None, "{stored}");
        }
    }
}
