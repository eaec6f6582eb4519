//! How many hosts of each type are free, and how many a tenant has.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use fleet::{HostRecord, Instance, SiteCache, Tenant, Used, hardware::HardwareSummary};
use proto::tenants::InstanceType;

use super::{
    caller::{Caller, Permission},
    context::Operations,
    error::OpError,
};
use crate::rule_packs::Availability;

/// A count is used again for this many times as long as it took, so that callers cannot keep a core busy.
const REUSE: u32 = 20;
/// A count that takes less is not worth keeping.
const CHEAP: Duration = Duration::from_millis(50);

impl Operations {
    /// The types of the site's hosts by name, with what is left of a tenant's quota if one is meant.
    pub async fn instance_types(&self, caller: &Caller, tenant: &str) -> Result<Vec<InstanceType>, OpError> {
        caller.require(Permission::ReadBelongings)?;
        let (name, site) = (caller.tenant_for("tenant", tenant)?, self.store.cached().await?);
        let mut last = self.capacity.lock().await;
        let mut types = match &*last {
            Some((until, types)) if Instant::now() < *until => types.clone(),
            _ => {
                let began = Instant::now();
                let (types, took) = (self.count_free(&site).await, began.elapsed());
                *last = (took > CHEAP).then(|| (Instant::now() + took * REUSE, types.clone()));
                types
            }
        };
        drop(last);
        if let Some(tenant) = site.tenants.get(&name).pop() {
            for one in &mut types {
                let has = u32::try_from(count_of(&site, &name, &one.name)).unwrap_or(u32::MAX);
                one.quota_left = tenant.limit(&one.name).map(|limit| limit.saturating_sub(has));
            }
        }
        Ok(types)
    }

    async fn count_free(&self, site: &SiteCache) -> Vec<InstanceType> {
        let mut types = BTreeMap::<String, (Option<u32>, u32, BTreeMap<String, u32>)>::new();
        for record in site.after("") {
            tokio::task::consume_budget().await;
            let (gpus, free, racks) = types.entry(host_type(&record).to_owned()).or_default();
            *gpus = gpus.or_else(|| HardwareSummary::gpus_of(&record));
            if self.is_free(site, &record) {
                *free += 1;
                record.host.rack.iter().for_each(|rack| *racks.entry(rack.clone()).or_default() += 1);
            }
        }
        let view = |(name, (gpus, free, racks)): (_, (Option<u32>, _, BTreeMap<_, _>))| InstanceType {
            name,
            gpus: gpus.unwrap_or_default(),
            free,
            largest_in_rack: racks.into_values().max().unwrap_or_default(),
            quota_left: None,
        };
        types.into_iter().map(view).collect()
    }

    /// Whether a tenant can get a host as a server now.
    pub(super) fn is_free(&self, site: &SiteCache, stored: &HostRecord) -> bool {
        let is_accepted = |record| self.queries.availability(&record, false) == Availability::Free;
        is_vacant(stored) && site.current(&stored.host.id).is_some_and(is_accepted)
    }
}

/// Whether a host has no instance, and a DPU, without which it cannot be in a VPC.
pub(super) fn is_vacant(record: &HostRecord) -> bool {
    record.instance.is_none() && record.dpu_positions().is_some()
}

/// The type that an instance counts as.
pub(super) fn type_of(instance: &Instance) -> &str {
    instance.instance_type_id.as_deref().unwrap_or(Tenant::UNTYPED)
}

pub(super) fn host_type(record: &HostRecord) -> &str {
    record.host.instance_type.as_deref().unwrap_or(Tenant::UNTYPED)
}

/// The hosts of a tenant's instances, in any order.
pub(super) fn hosts_of(site: &SiteCache, tenant: &str) -> Vec<Arc<HostRecord>> {
    let mut hosts = site.hosts_using(Used::Tenant(tenant));
    hosts.retain(|record| record.instance.as_ref().is_some_and(|instance| instance.tenant == tenant));
    hosts
}

/// The hosts of the instances that a caller sees, or only those of a tenant, in any order.
pub(super) fn rented_hosts(site: &SiteCache, caller: &Caller, tenant: Option<&str>) -> Vec<Arc<HostRecord>> {
    match tenant.or(caller.tenant()) {
        Some(tenant) if caller.sees(tenant) => hosts_of(site, tenant),
        Some(_) => Vec::new(),
        None => site.all().into_iter().filter(|record| record.instance.is_some()).collect(),
    }
}

/// How many hosts of a type a tenant has, including those that it is releasing.
pub(super) fn count_of(site: &SiteCache, tenant: &str, instance_type: &str) -> usize {
    let hosts = hosts_of(site, tenant);
    hosts.iter().filter_map(|record| record.instance.as_ref()).filter(|one| type_of(one) == instance_type).count()
}
