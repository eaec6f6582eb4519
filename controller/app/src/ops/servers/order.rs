//! Checks a request for new servers as far as that is possible without a host, and says what hosts it needs.

use std::collections::BTreeSet;

use fleet::{HostRecord, Instance, SiteCache, Tenant};
use proto::{MachineId, common, forge, tenants::CreateServersRequest};

use super::{
    errors::{with_network_field, with_server_field},
    neighbours::Location,
    request::{allocation_template, hostname_of, resolve_instance_type},
};
use crate::ops::{
    bounds::WantedInstances,
    caller::Caller,
    context::Operations,
    detailed_error::{DetailedError, field_error, invalid_field},
    error::OpError,
    fields::check_metadata,
    free_hosts::offer::Wish,
    instances::{allocate::Prefixes, placement::is_built_for},
    tenant_name::TenantName,
    tenants::accounts::check_quota,
    vacancies::host_type,
};

/// A request for servers, with all its names resolved.
pub(super) struct Order {
    pub(super) tenant: TenantName,
    pub(super) count: usize,
    /// What the allocations of all its servers have in common.
    pub(super) template: forge::InstanceAllocationRequest,
    /// The types that the hosts may have. There are several only for a single server on any host.
    pub(super) types: BTreeSet<String>,
    pub(super) location: Location,
    /// The host that an operator has chosen.
    pub(super) host: Option<MachineId>,
    pub(super) prefixes: Prefixes,
}

impl Operations {
    /// Returns the order for `count` servers. `live` are the tenant's instances that are not being released.
    pub(super) fn order(
        &self,
        cache: &SiteCache,
        caller: &Caller,
        tenant: &TenantName,
        request: &CreateServersRequest,
        count: usize,
        live: &[&Instance],
    ) -> Result<Order, DetailedError> {
        let location = Location::of_request(cache, caller, tenant, request, live)?;
        let mut host = None;
        let types = match request.host.as_str() {
            proto::ANY_HOST if request.r#type.is_empty() && count == 1 => {
                cache.all().iter().map(|record| host_type(record).to_owned()).collect()
            }
            "" | proto::ANY_HOST => BTreeSet::from([resolve_instance_type(cache, &request.r#type)?]),
            named => {
                let id = self.named_host(caller, Some(&common::MachineId { id: named.to_owned() }));
                let id = host.insert(id.map_err(with_server_field)?);
                BTreeSet::from([type_of_chosen_host(cache, id, request, count, &location)?])
            }
        };
        let mut template = allocation_template(cache, caller, tenant, request)?;
        if let Some(only) = types.first().filter(|only| types.len() == 1 && *only != Tenant::UNTYPED) {
            template.instance_type_id = Some(only.clone());
        }
        let prefixes = if request.network.is_some() { Prefixes::AsNamed } else { Prefixes::AnyWithRoom };
        let order = Order { tenant: tenant.clone(), count, template, types, location, host, prefixes };
        self.check_template(cache, caller, &order, request).map_err(|refusal| order.with_own_field(refusal))?;
        Ok(order)
    }

    /// Refuses what no host would accept, before the template is copied for each server.
    fn check_template(
        &self,
        cache: &SiteCache,
        caller: &Caller,
        order: &Order,
        request: &CreateServersRequest,
    ) -> Result<(), DetailedError> {
        let metadata = &check_metadata(order.template.metadata.clone().unwrap_or_default())?;
        let mut config = order.template.config.clone().unwrap_or_default();
        let wanted = WantedInstances { config: &config, metadata, count: order.count, former: None };
        self.check_instance_bounds(caller, cache, wanted)?;
        config.tenant.get_or_insert_default().hostname = hostname_of(request, &request.name);
        self.admit_new_config(caller, &mut config)?;
        self.check_image_reachable(cache, caller, &config)
    }
}

impl Order {
    pub(super) fn wish(&self) -> Wish<'_> {
        Wish { tenant: self.tenant.as_str(), request: &self.template }
    }

    /// Returns true if a host has the type and the DPUs that its servers need.
    pub(super) fn fits(&self, record: &HostRecord) -> bool {
        self.types.contains(host_type(record)) && is_built_for(record, &self.template)
    }

    /// Returns the refusal of one of its instances with the field of the request.
    pub(super) fn with_own_field(&self, refusal: DetailedError) -> DetailedError {
        match self.prefixes {
            Prefixes::AsNamed => with_network_field(refusal),
            Prefixes::AnyWithRoom => with_server_field(refusal),
        }
    }

    /// Keeps the types of which the tenant may have its servers, and refuses if there is none. `rented` says how many
    /// hosts of a type count against the quota.
    pub(super) fn keep_types_within_quota(
        &mut self,
        cache: &SiteCache,
        rented: impl Fn(&str) -> usize,
    ) -> Result<(), DetailedError> {
        let Some(tenant) = cache.tenants.get(self.tenant.as_str()).pop() else { return Ok(()) };
        let mut refusals = Vec::new();
        self.types.retain(|instance_type| {
            let has = if tenant.limit(instance_type).is_some() { rented(instance_type) } else { 0 };
            let refusal = check_quota(&tenant, instance_type, has, self.count).err();
            let is_within = refusal.is_none();
            refusals.extend(refusal);
            is_within
        });
        match refusals.into_iter().next() {
            Some(refusal) if self.types.is_empty() => Err(refusal.about("type")),
            _ => Ok(()),
        }
    }
}

/// Returns the type of the host that a request names, unless the host contradicts the rest of the request.
fn type_of_chosen_host(
    cache: &SiteCache,
    host: &MachineId,
    request: &CreateServersRequest,
    count: usize,
    location: &Location,
) -> Result<String, DetailedError> {
    if count > 1 {
        return Err(invalid_field("host", "is for one instance"));
    }
    let unknown = || OpError::NotFound(format!("the site does not know host {host}")).about("host");
    let record = cache.host(host).ok_or_else(unknown)?;
    let has = host_type(&record);
    if !request.r#type.is_empty() && request.r#type != has {
        let has = if has == Tenant::UNTYPED { "no type".to_owned() } else { format!("type `{has}`") };
        return Err(invalid_field(
            "type",
            format_args!("the host has {has}, not `{}`", request.r#type.escape_default()),
        ));
    }
    if !location.admits(&record) {
        let why = format!("is not in the `{}` that the request needs", location.key.escape_default());
        return Err(field_error(OpError::FailedPrecondition, "host", why));
    }
    Ok(has.to_owned())
}
