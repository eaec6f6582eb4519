//! What a caller that is bound to a tenant sees and may ask for. For it, all of another tenant does not exist.
//!
//! The names of VPCs and security groups are unique in the site. So that two tenants can use one name, and neither
//! learns of the other's, what such a caller creates is stored as `NAME@TENANT`.

use super::{
    caller::{Caller, Role},
    error::{OpError, invalid},
    fields::check_name,
};

impl Caller {
    /// The tenant that it is bound to.
    #[must_use]
    pub fn tenant(&self) -> Option<&str> {
        match self.role() {
            Role::OfTenant(name) => Some(name),
            _ => None,
        }
    }

    /// Whether it may know of what belongs to this tenant.
    #[must_use]
    pub fn sees(&self, tenant: &str) -> bool {
        self.tenant().is_none_or(|own| own == tenant)
    }

    /// Whether a list that it has asked for, for one tenant or for all, has what belongs to `owner`.
    pub(super) fn lists(&self, asked: &str, owner: &str) -> bool {
        self.sees(owner) && (asked.is_empty() || asked == owner)
    }

    /// A stored name as it knows it.
    #[must_use]
    pub fn shown<'a>(&self, stored: &'a str) -> &'a str {
        self.tenant().and_then(|tenant| stored.strip_suffix(tenant)?.strip_suffix('@')).unwrap_or(stored)
    }

    /// The stored names that it can mean by one, in the order in which they are tried.
    pub(super) fn meanings(&self, name: &str) -> Vec<String> {
        self.tenant().map_or_else(|| vec![name.to_owned()], |tenant| meanings(name, tenant).into())
    }

    /// The name under which something new is stored.
    pub(super) fn new_name(&self, name: &str) -> Result<String, OpError> {
        check_name("name", name)?;
        let Some(tenant) = self.tenant() else { return Ok(name.to_owned()) };
        let [_, stored] = meanings(name, tenant);
        if name.contains('@') {
            return Err(invalid("name", "must not have `@`"));
        }
        check_name("name", &stored).map_err(|_| invalid("name", "is too long beside the tenant's name"))?;
        Ok(stored)
    }

    /// The tenant that a request is for: the one that it names, or else the caller's. Empty if there is neither.
    pub(super) fn tenant_for(&self, field: &str, named: &str) -> Result<String, OpError> {
        self.leave_to_operators(field, !named.is_empty() && !self.sees(named), "acting for another tenant")?;
        Ok(self.tenant().unwrap_or(named).to_owned())
    }

    /// Refuses what a request asks for, if the caller is bound to a tenant.
    pub(super) fn leave_to_operators(&self, field: &str, is_asked: bool, what: &str) -> Result<(), OpError> {
        if is_asked && self.tenant().is_some() {
            return Err(OpError::PermissionDenied(format!("{field}: {what} is not for {self}")));
        }
        Ok(())
    }

    /// Refuses one more of something of which a caller that is bound to a tenant has `max`.
    pub(super) fn check_room(&self, has: impl FnOnce() -> usize, max: usize, what: &str) -> Result<(), OpError> {
        if self.tenant().is_some() && has() >= max {
            return Err(OpError::Exhausted(format!("the tenant may have {max} {what}: delete one first")));
        }
        Ok(())
    }
}

/// The stored names that a name can stand for within a tenant: an operator's, and the tenant's own.
pub(super) fn meanings(name: &str, tenant: &str) -> [String; 2] {
    [name.to_owned(), format!("{name}@{tenant}")]
}
