//! How many hosts of each type are free, and how many a tenant has.

use std::sync::Arc;

use fleet::{HostRecord, Instance, SiteCache, Tenant, Used};
use proto::tenants::{InstanceType, InstanceTypes, TenantRef};

use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::DetailedError,
    error::OpError,
    paging::Page,
    reason::Reason,
    tenant_name::{TenantFilter, TenantName},
};

impl Operations {
    /// The types of the site's hosts by name, with what is left of a tenant's quota if one is meant.
    pub async fn instance_types_detailed(
        &self,
        caller: &Caller,
        tenant: &str,
    ) -> Result<Vec<InstanceType>, DetailedError> {
        caller.require(Permission::ReadBelongings)?;
        let name = caller.tenant_for("tenant", tenant)?;
        let site = self.store.cached().await?;
        // An identity provider can vouch for a tenant that the site does not have.
        if let Some(own) = caller.tenant().filter(|own| site.tenants.get(own).is_empty()) {
            let why = format!("there is no tenant `{}`", own.escape_default());
            return Err(OpError::NotFound(why).because(Reason::UnknownTenant).into());
        }
        let mut types = self.types_on_offer(&site, name.as_ref()).await;
        if let Some(name) = name
            && let Some(tenant) = site.tenants.get(name.as_str()).pop()
        {
            for one in &mut types {
                let has = || u32::try_from(self.count_of(&site, &name, &one.name)).unwrap_or(u32::MAX);
                one.quota_left = tenant.limit(&one.name).map(|limit| limit.saturating_sub(has()));
            }
        }
        Ok(types)
    }

    /// Returns a page of [`Self::instance_types_detailed`].
    pub async fn instance_type_page(
        &self,
        caller: &Caller,
        request: &TenantRef,
    ) -> Result<InstanceTypes, DetailedError> {
        let all = self.instance_types_detailed(caller, &request.tenant).await?;
        let page = Page::new("instance-types", &request.page_token, request.page_size);
        let (types, next_page_token) = page.pick(all, |one| one.name.clone())?;
        Ok(InstanceTypes { types, next_page_token })
    }

    /// Returns the types of the site's hosts from a new count, also on a site that is large enough to keep its last one.
    pub async fn recount_instance_types(&self, caller: &Caller) -> Result<Vec<InstanceType>, DetailedError> {
        caller.require(Permission::Read)?;
        self.forget_count().await;
        self.instance_types_detailed(caller, "").await
    }

    /// Returns how many hosts of a type count against a tenant's quota.
    pub(in crate::ops) fn count_of(&self, site: &SiteCache, tenant: &TenantName, instance_type: &str) -> usize {
        let hosts = hosts_of(site, tenant);
        let instances = hosts.iter().filter_map(|record| record.instance.as_ref());
        count_for_quota(instances, instance_type, self.settings.max_unfinished_releases())
    }
}

/// The type that an instance counts as.
pub(in crate::ops) fn type_of(instance: &Instance) -> &str {
    instance.instance_type_id.as_deref().unwrap_or(Tenant::UNTYPED)
}

/// The hosts of a tenant's instances, in any order.
pub(in crate::ops) fn hosts_of(site: &SiteCache, tenant: &TenantName) -> Vec<Arc<HostRecord>> {
    let mut hosts = site.hosts_using(Used::Tenant(tenant.as_str()));
    hosts.retain(|record| record.instance.as_ref().is_some_and(|instance| tenant.is(&instance.tenant)));
    hosts
}

/// The hosts of the instances that a caller sees, or only those of a tenant, in any order.
pub(in crate::ops) fn rented_hosts(site: &SiteCache, caller: &Caller, asked: &TenantFilter) -> Vec<Arc<HostRecord>> {
    match caller.narrow(asked) {
        None => Vec::new(),
        Some(TenantFilter::Only(tenant)) => hosts_of(site, &tenant),
        Some(TenantFilter::All) => site.all().into_iter().filter(|record| record.instance.is_some()).collect(),
    }
}

/// Returns how many of one tenant's instances count against its quota of a type. Its oldest releases do not, up to
/// `max_unfinished_releases`: without a limit, a tenant could take the site's hosts faster than they are wiped.
pub(in crate::ops) fn count_for_quota<'a>(
    instances: impl Iterator<Item = &'a Instance>,
    instance_type: &str,
    max_unfinished_releases: usize,
) -> usize {
    let (mut released, kept): (Vec<_>, Vec<_>) = instances.partition(|one| one.deletion_requested_at.is_some());
    released.sort_by_key(|one| (one.deletion_requested_at, one.id));
    let counted = released.into_iter().skip(max_unfinished_releases).chain(kept);
    counted.filter(|one| type_of(one) == instance_type).count()
}
