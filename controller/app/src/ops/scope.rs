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
    tenant_name::{ScopedName, TenantFilter, TenantName},
};

/// Says whose resources a role sees.
enum Visibility<'a> {
    AllTenants,
    OwnTenant(&'a str),
    NoTenant,
}

impl Caller {
    /// The match names every role, so that a new role does not compile until somebody has decided what it sees.
    fn visibility(&self) -> Visibility<'_> {
        match self.role() {
            // `Anybody` calls a site without authentication, and `Tenant` is a service that acts for all tenants.
            Role::Anybody | Role::Operator | Role::Viewer | Role::Tenant => Visibility::AllTenants,
            Role::OfTenant(name) => Visibility::OwnTenant(name),
            // A DPU gets its own host's instance through `authorize_for`, and not by its tenant.
            Role::Nobody | Role::Machine(_) | Role::Observer | Role::Service(_) | Role::FabricAgent => {
                Visibility::NoTenant
            }
        }
    }

    /// Returns the tenant that the caller is bound to, if it is bound to one.
    #[must_use]
    pub fn tenant(&self) -> Option<&str> {
        match self.visibility() {
            Visibility::OwnTenant(name) => Some(name),
            Visibility::AllTenants | Visibility::NoTenant => None,
        }
    }

    fn tenant_name(&self) -> Option<TenantName> {
        self.tenant().map(TenantName::new)
    }

    /// Returns true if the caller may see this tenant's resources. Operators, viewers and the tenants' service see all, a
    /// bound caller sees its own, and machines and other services see none.
    #[must_use]
    pub fn sees(&self, tenant: &str) -> bool {
        match self.visibility() {
            Visibility::AllTenants => true,
            Visibility::OwnTenant(own) => own == tenant,
            Visibility::NoTenant => false,
        }
    }

    /// Returns true if a resource of `owner` belongs in a list that the caller has `asked` for.
    pub(super) fn lists(&self, asked: &TenantFilter, owner: &str) -> bool {
        self.sees(owner) && asked.includes(owner)
    }

    /// Narrows a filter to what the caller sees. Returns `None` if it sees nothing of what it has asked for.
    pub(super) fn narrow(&self, asked: &TenantFilter) -> Option<TenantFilter> {
        match self.visibility() {
            Visibility::AllTenants => Some(asked.clone()),
            Visibility::OwnTenant(own) if asked.includes(own) => Some(TenantFilter::Only(TenantName::new(own))),
            Visibility::OwnTenant(_) | Visibility::NoTenant => None,
        }
    }

    /// Returns a stored name as the caller knows it: a bound caller gets it without its own `@TENANT`.
    #[must_use]
    pub fn shown<'a>(&self, stored: &'a str) -> &'a str {
        let Some(tenant) = &self.tenant_name() else { return stored };
        ScopedName::from_stored(stored, tenant).map_or(stored, |scoped| scoped.name)
    }

    /// Returns a message with the names that the caller knows: [`Caller::shown`] for each name in it.
    #[must_use]
    pub fn in_own_names(&self, text: &str) -> String {
        let Some(tenant) = self.tenant() else { return text.to_owned() };
        let suffix = format!("{}{tenant}", ScopedName::SEPARATOR);
        let mut shown = String::new();
        let mut rest = text;
        while let Some((before, after)) = rest.split_once(&suffix) {
            shown.push_str(before);
            let ends_name = after.is_empty() || after.starts_with(['`', ' ', ',', ';', ':']);
            if !ends_name {
                shown.push_str(&suffix);
            }
            rest = after;
        }
        shown + rest
    }

    /// Returns the stored names that the caller can mean by `name`, in the order in which to try them: the plain name
    /// comes before `NAME@TENANT`. What is found under them can be another tenant's, so the operation still has to ask
    /// [`Caller::sees`].
    pub(super) fn candidate_names(&self, name: &str) -> Vec<String> {
        match &self.tenant_name() {
            Some(tenant) => ScopedName { name, tenant }.candidates().into(),
            None => vec![name.to_owned()],
        }
    }

    /// Checks the name of a new VPC or security group, and returns the name under which to store it. An unbound
    /// caller's name is stored as given, even if it ends in another tenant's `@TENANT`.
    pub(super) fn name_to_store(&self, name: &str) -> Result<String, DetailedError> {
        check_name("name", name)?;
        let Some(tenant) = &self.tenant_name() else { return Ok(name.to_owned()) };
        if name.contains(ScopedName::SEPARATOR) {
            return Err(invalid_field("name", "must not have `@`"));
        }
        let stored = ScopedName { name, tenant }.to_stored();
        if check_name("name", &stored).is_err() {
            return Err(invalid_field("name", "is too long beside the tenant's name"));
        }
        Ok(stored)
    }

    /// Returns the tenant that a request is for: the one that it names in `field`, or else the caller's own. The result
    /// is `None` if there is neither. A bound caller that names another tenant is refused.
    pub(super) fn tenant_for(&self, field: &str, named: &str) -> Result<Option<TenantName>, DetailedError> {
        let Some(named) = TenantName::from_optional(named) else { return Ok(self.tenant_name()) };
        if !self.sees(named.as_str()) {
            let why = format!("acting for another tenant is not for {self}");
            return Err(field_error(OpError::PermissionDenied, field, why));
        }
        Ok(Some(named))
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::caller::{Permission, WorkScope};

    fn bound_to(tenant: &str) -> Caller {
        Caller::new(Role::OfTenant(tenant.into()), None)
    }

    #[test]
    fn an_unbound_role_sees_tenants_only_if_it_may_read_instances() {
        let service = Role::Service(WorkScope::matching(&["*".to_owned()]));
        for role in [
            Role::Anybody,
            Role::Operator,
            Role::Viewer,
            Role::Tenant,
            Role::Nobody,
            Role::Observer,
            Role::FabricAgent,
            service,
        ] {
            let may_read = role.has(Permission::ReadInstances);
            let caller = Caller::new(role, None);
            assert_eq!(caller.sees("acme"), may_read, "{caller}");
            assert_eq!(caller.narrow(&TenantFilter::All).is_some(), may_read, "{caller}");
        }
    }

    #[test]
    fn a_bound_caller_that_names_no_tenant_gets_its_own() {
        let caller = bound_to("acme");
        let acme = TenantName::new("acme");
        assert_eq!(caller.tenant_for("tenant", "").unwrap(), Some(acme.clone()));
        assert_eq!(caller.narrow(&TenantFilter::from_request("")), Some(TenantFilter::Only(acme)));
    }

    #[test]
    fn a_message_loses_only_the_suffix_of_the_callers_own_names() {
        let text = "`a@acme`, b@acme and ada@acme.example, c@acme2, d@acme";
        assert_eq!(bound_to("acme").in_own_names(text), "`a`, b and ada@acme.example, c@acme2, d");
        assert_eq!(Caller::new(Role::Operator, None).in_own_names(text), text);
    }

    #[test]
    fn a_bound_caller_gets_nothing_of_another_tenant() {
        let caller = bound_to("acme");
        for other in ["globex", "Acme", "acme ", "x@acme"] {
            assert!(!caller.lists(&TenantFilter::All, other));
            assert_eq!(caller.narrow(&TenantFilter::from_request(other)), None);
            assert!(matches!(caller.tenant_for("tenant", other).unwrap_err().error(), OpError::PermissionDenied(_)));
        }
    }

    #[test]
    fn a_caller_bound_to_an_empty_name_is_neither_the_site_nor_all_tenants() {
        for permission in [Permission::ReadRecords, Permission::ReadBelongings, Permission::ManageBelongings] {
            assert!(bound_to("acme").require(permission).is_ok());
            assert!(bound_to("").require(permission).is_err());
        }
    }
}
