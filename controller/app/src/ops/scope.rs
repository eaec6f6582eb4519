//! Decides what a caller may see of tenants, and what it may ask for.
//!
//! # Invariant
//!
//! A caller that is bound to a tenant ([`Role::OfTenant`]) reads and changes only that tenant's resources. Another
//! tenant's resource gets the same answer as a resource that does not exist.
//!
//! # The failure that it prevents
//!
//! A permission says which operations a role may call, not on whose resources. With permissions alone, a tenant could
//! list or release another tenant's instances. It could also learn another tenant's names from "already exists",
//! because the names of VPCs and security groups are unique in the whole site. Those that a bound caller creates are
//! therefore stored as `NAME@TENANT`.
//!
//! # Order of steps
//!
//! Nothing calls this module automatically. Each operation that a tenant may call takes these steps:
//!
//! 1. [`Caller::require`] checks the permission.
//! 2. [`Caller::tenant_for`] decides which tenant the request is for, and [`Caller::leave_to_operators`] refuses the
//!    options that a bound caller may not use. Neither reads the site, so their refusals reveal nothing of it.
//! 3. The operation looks a name up under each of [`Caller::candidate_names`], and keeps only what [`Caller::sees`].
//!    The record's own `tenant` says who owns it. The suffix of a name never does.
//! 4. A new resource passes [`Caller::check_tenant_limit`], and gets its name from [`Caller::name_to_store`].
//! 5. [`Caller::shown`] takes the suffix off the names in the response.

use super::{
    caller::{Caller, Role},
    detailed_error::{DetailedError, field_error, invalid_field},
    error::OpError,
    fields::check_name,
};

impl Caller {
    /// Returns the tenant that the caller is bound to, if it is bound to one.
    #[must_use]
    pub fn tenant(&self) -> Option<&str> {
        match self.role() {
            Role::OfTenant(name) => Some(name),
            _ => None,
        }
    }

    /// Returns true if the caller may see this tenant's resources. Callers that are not bound to a tenant see all.
    #[must_use]
    pub fn sees(&self, tenant: &str) -> bool {
        self.tenant().is_none_or(|own| own == tenant)
    }

    /// Returns true if a resource of `owner` belongs in the caller's list. `asked` is the tenant that the request
    /// filters by, or empty.
    pub(super) fn lists(&self, asked: &str, owner: &str) -> bool {
        self.sees(owner) && (asked.is_empty() || asked == owner)
    }

    /// Returns a stored name as the caller knows it: a bound caller gets it without its own `@TENANT`.
    #[must_use]
    pub fn shown<'a>(&self, stored: &'a str) -> &'a str {
        let Some(tenant) = self.tenant() else { return stored };
        stored.strip_suffix(tenant).and_then(|rest| rest.strip_suffix('@')).unwrap_or(stored)
    }

    /// Returns the stored names that the caller can mean by `name`, in the order in which to try them. What is found
    /// under them can be another tenant's, so the operation still has to ask [`Caller::sees`].
    pub(super) fn candidate_names(&self, name: &str) -> Vec<String> {
        match self.tenant() {
            Some(tenant) => candidate_names(name, tenant).into(),
            None => vec![name.to_owned()],
        }
    }

    /// Checks the name of a new VPC or security group, and returns the name under which to store it.
    pub(super) fn name_to_store(&self, name: &str) -> Result<String, DetailedError> {
        check_name("name", name)?;
        let Some(tenant) = self.tenant() else { return Ok(name.to_owned()) };
        if name.contains('@') {
            return Err(invalid_field("name", "must not have `@`"));
        }
        let stored = format!("{name}@{tenant}");
        if check_name("name", &stored).is_err() {
            return Err(invalid_field("name", "is too long beside the tenant's name"));
        }
        Ok(stored)
    }

    /// Returns the tenant that a request is for: the one that it names in `field`, or else the caller's own. The result
    /// is empty if there is neither. A bound caller that names another tenant is refused.
    pub(super) fn tenant_for(&self, field: &str, named: &str) -> Result<String, DetailedError> {
        let names_another = !named.is_empty() && !self.sees(named);
        self.leave_to_operators(field, names_another, "acting for another tenant")?;
        Ok(self.tenant().unwrap_or(named).to_owned())
    }

    /// Refuses a bound caller an option of a request, if the option `is_asked` for. All other callers pass, also the
    /// service that acts for all tenants. `option` describes it in the message.
    pub(super) fn leave_to_operators(&self, field: &str, is_asked: bool, option: &str) -> Result<(), DetailedError> {
        if is_asked && self.tenant().is_some() {
            return Err(field_error(OpError::PermissionDenied, field, format!("{option} is not for {self}")));
        }
        Ok(())
    }

    /// Refuses a bound caller one more resource if its tenant has `max` of that kind already. Other callers have no
    /// limit, and `count` is not called for them.
    pub(super) fn check_tenant_limit(
        &self,
        count: impl FnOnce() -> usize,
        max: usize,
        kind: &str,
    ) -> Result<(), OpError> {
        if self.tenant().is_some() && count() >= max {
            return Err(OpError::Exhausted(format!("the tenant may have {max} {kind}: delete one first")));
        }
        Ok(())
    }
}

/// Returns the stored names that `name` can stand for within a tenant: first as an operator would have created it, then
/// as the tenant would have.
pub(super) fn candidate_names(name: &str, tenant: &str) -> [String; 2] {
    [name.to_owned(), format!("{name}@{tenant}")]
}
