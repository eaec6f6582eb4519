//! How many hosts of each type are free, and how many a tenant has.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use fleet::{HostRecord, Instance, SiteCache, Tenant, Used};
use proto::tenants::{InstanceType, InstanceTypes, TenantRef};
use types::Timestamp;

use crate::{
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::DetailedError,
        error::OpError,
        paging::Page,
        reason::Reason,
        tenant_name::{TenantFilter, TenantName},
        vacancies::{Vacancies, Vacancy, is_vacant},
    },
    rule_packs::Availability,
};

/// A count is used again for this many times as long as it took, so that callers cannot keep a core busy.
const REUSE: u32 = 20;
/// A count that takes less is not worth keeping.
const CHEAP: Duration = Duration::from_millis(50);
/// The count of a smaller site takes long only on a busy machine, so it is never kept.
const MANY_HOSTS: usize = 100;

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
        let mut counted = self.vacancies(&site).await;
        for record in std::mem::take(&mut counted.restricted).iter().filter_map(|host| site.host(host)) {
            tokio::task::consume_budget().await;
            counted.add(&record, self.is_free(&site, &record, name.as_ref()));
        }
        let mut types = counted.into_types();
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
        *self.capacity.lock().await = None;
        self.instance_types_detailed(caller, "").await
    }

    /// The hosts that any tenant can get, and those about which each has to ask.
    async fn vacancies(&self, site: &SiteCache) -> Vacancies {
        let mut last = self.capacity.lock().await;
        if let Some((_, counted)) = last.as_ref().filter(|(until, _)| Instant::now() < *until) {
            return counted.clone();
        }
        let (began, mut counted) = (Instant::now(), Vacancies::default());
        let mut hosts = 0;
        for record in site.after("") {
            hosts += 1;
            tokio::task::consume_budget().await;
            let vacancy = self.vacancy(site, &record);
            if vacancy == Vacancy::Restricted {
                counted.restricted.push(record.host.id.clone());
            }
            counted.add(&record, vacancy == Vacancy::Free);
        }
        let took = began.elapsed();
        *last = None;
        if hosts >= MANY_HOSTS && took > CHEAP {
            *last = Some((Instant::now() + took * REUSE, counted.clone()));
        }
        counted
    }

    /// Returns how many hosts of a type count against a tenant's quota.
    pub(in crate::ops) fn count_of(&self, site: &SiteCache, tenant: &TenantName, instance_type: &str) -> usize {
        let hosts = hosts_of(site, tenant);
        let instances = hosts.iter().filter_map(|record| record.instance.as_ref());
        count_for_quota(instances, instance_type, self.settings.max_unfinished_releases())
    }

    /// Whether a tenant can get a host as a server now.
    pub(in crate::ops) fn is_free(&self, site: &SiteCache, stored: &HostRecord, tenant: Option<&TenantName>) -> bool {
        let is_free = |record| self.queries.availability_for(&record, tenant, false) == Availability::Free;
        is_vacant(stored) && site.current(&stored.host.id).is_some_and(is_free)
    }

    fn vacancy(&self, site: &SiteCache, stored: &Arc<HostRecord>) -> Vacancy {
        if stored.instance.is_some() {
            return Vacancy::Unavailable;
        }
        match self.quiet_hosts().get(site, stored, Timestamp::now()) {
            Some(quiet) => quiet.vacancy,
            None => {
                site.current(&stored.host.id).map_or(Vacancy::Unavailable, |record| Vacancy::of(&record, &self.queries))
            }
        }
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
