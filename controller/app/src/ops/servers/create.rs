//! Creates servers.
//!
//! # Invariant
//!
//! A request creates all its servers or none. The same request returns them while none is released. It is refused if
//! some are released, and creates new ones if all are. With `grow`, it creates those that are missing.
//!
//! # The failure that it prevents
//!
//! A client that has lost a response sends its request again, perhaps after a restart of the controller. Its tenant must
//! not get the hosts twice, nor be left with a part of a cluster.
//!
//! # Order of steps
//!
//! 1. Check the permission, the tenant and the names.
//! 2. Take the `placing` lock, so that two requests for servers neither choose the same hosts nor both look new.
//! 3. Look for servers that have the names already. Return them if this request created them, and refuse otherwise.
//! 4. Build the config and check the quota, to refuse early what no host would accept.
//! 5. Choose hosts from the cache, and allocate them in one transaction. Not every allocation takes the lock,
//!    so the transaction checks the hosts, the names and the quota again.
//! 6. If one host refuses, the transaction stores nothing. Repeat step 5 without that host.

use std::collections::BTreeSet;

use fleet::{Instance, InstanceId, SiteCache};
use proto::{
    MachineId, forge,
    tenants::{CreateServersRequest, Server},
};

use super::{
    existing::{completed_from, is_member, wanted_servers},
    labels::{REQUEST_DIGEST, new_label},
    order::Order,
    placement::Demand,
    request::{hostname_of, request_digest, server_names},
    room::Leaving,
};
use crate::ops::{
    bounds::check_key_count,
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, invalid_field},
    error::OpError,
    fields::{check_label_count, instance_id, required_text, short_text},
    instances::{
        allocate::InstanceNames,
        warnings::{joined, system_warning},
    },
    tenant_name::TenantName,
    tenants::{accounts::check_tenant_exists, capacity::hosts_of},
};

/// How many placements are tried before the request fails. Each try holds the database's writer.
const MAX_TRIES: usize = 20;

impl Operations {
    /// Chooses hosts and allocates them in one transaction. The same request again returns the same servers.
    pub async fn create_servers_detailed(
        &self,
        caller: &Caller,
        request: &CreateServersRequest,
    ) -> Result<Vec<Server>, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        let tenant = requested_tenant(caller, request)?;
        let names = server_names(request)?;

        let placing = self.placing.lock().await;
        let cache = self.store.cached().await?;
        // A host on the site's own network needs no VPC, so its allocation can be the first that names its tenant.
        if request.network.as_ref().is_none_or(|network| !network.auto) {
            check_tenant_exists(&cache, caller, &tenant)?;
        }
        let ids = Box::pin(self.create_missing_servers(&cache, caller, &tenant, &names, request)).await?;
        drop(placing);

        let cache = self.store.cached().await?;
        let hosts = ids.into_iter().filter_map(|id| cache.host_of_instance(id));
        Ok(hosts.filter_map(|host| self.server_view(&cache, caller, &host)).collect())
    }

    /// Returns the ids of all servers that the request asks for, in the order of the names.
    async fn create_missing_servers(
        &self,
        cache: &SiteCache,
        caller: &Caller,
        tenant: &TenantName,
        names: &[String],
        request: &CreateServersRequest,
    ) -> Result<Vec<InstanceId>, DetailedError> {
        let hosts = hosts_of(cache, tenant);
        let mut live: Vec<&Instance> = hosts.iter().filter_map(|record| record.instance.as_ref()).collect();
        live.retain(|instance| instance.deletion_requested_at.is_none());
        live.sort_by(|one, other| one.metadata.name.cmp(&other.metadata.name));
        let wanted = wanted_servers(request, names, &live)?;
        let missing: Vec<String> =
            wanted.iter().filter(|server| server.existing.is_none()).map(|server| server.name.clone()).collect();

        let mut created = Vec::new();
        if !missing.is_empty() {
            created = self.allocate_servers(cache, caller, tenant, &missing, request, &live).await?;
        }
        let mut created = created.into_iter();
        Ok(wanted.iter().filter_map(|server| server.existing.or_else(|| created.next())).collect())
    }

    /// Returns the request with what it takes over from the group that it grows, if it grows one.
    pub(super) fn completed_request(
        &self,
        cache: &SiteCache,
        caller: &Caller,
        request: &CreateServersRequest,
        live: &[&Instance],
    ) -> CreateServersRequest {
        if let Some(model) = live.iter().find(|instance| is_member(instance, &request.name))
            && let Some(shown) = self.server_view(cache, caller, &model.host)
        {
            return completed_from(request, model, shown);
        }
        request.clone()
    }

    /// Allocates one host for each name, and returns the instances' ids in the order of the names.
    async fn allocate_servers(
        &self,
        cache: &SiteCache,
        caller: &Caller,
        tenant: &TenantName,
        names: &[String],
        request: &CreateServersRequest,
        live: &[&Instance],
    ) -> Result<Vec<InstanceId>, DetailedError> {
        // A paused site or a missing audit reason would fail on every host, so no host is tried.
        self.store.check_pause()?;
        if let Some(author) = caller.author() {
            author.check_reason()?;
        }
        let digest = request_digest(request);
        let request = &self.completed_request(cache, caller, request, live);
        let mut order = self.order(cache, caller, tenant, request, names.len(), live)?;
        order.template.metadata.get_or_insert_default().labels.push(new_label(REQUEST_DIGEST, &digest));
        order.keep_types_within_quota(cache, |instance_type| self.count_of(cache, tenant, instance_type))?;
        self.settle_placement_group(cache, &mut order, request, &Leaving::new()).await?;

        let mut demand = Demand { order: &order, excluded_hosts: BTreeSet::new() };
        // If the hosts run out, the reason why the last one refused tells the client more than "no capacity".
        let mut last_refusal = None;
        for _ in 0..MAX_TRIES {
            let hosts = match self.place(cache, caller, &demand).await {
                Ok(hosts) => hosts,
                Err(error) => return Err(last_refusal.unwrap_or(error)),
            };
            let requests = hosts.iter().zip(names).map(|(host, name)| allocation_for(&order, request, host, name));
            let allocated = self.allocate_together(caller, requests.collect(), InstanceNames::Unique, order.prefixes);
            let refusal = match allocated.await {
                Ok(instances) => return Ok(instance_ids(&instances)?),
                Err(refusal) => refusal,
            };
            let OpError::InBatch { index, error } = refusal.error() else { return Err(order.with_own_field(refusal)) };
            demand.excluded_hosts.extend(hosts.get(*index).cloned());
            match **error {
                OpError::HostTaken { .. } | OpError::Unallocatable { .. } if order.host.is_some() => {
                    return Err(refusal.without_batch().about("host"));
                }
                // These errors name the host, of which a tenant is told nothing.
                OpError::HostTaken { .. } | OpError::Unallocatable { .. } => {}
                // This host cannot fulfil the config, but another one may.
                OpError::FailedPrecondition(_) if order.host.is_none() => {
                    last_refusal = Some(order.with_own_field(refusal))
                }
                _ => return Err(order.with_own_field(refusal)),
            }
        }
        Err(last_refusal.unwrap_or_else(|| demand.no_capacity()))
    }

    /// Returns what a caller should know of a request for servers that will be accepted all the same.
    #[must_use]
    pub fn creation_warning(&self, caller: &Caller, request: &CreateServersRequest) -> Option<String> {
        let tenant = caller.tenant().unwrap_or(&request.tenant);
        let hostname = request.hostname.as_deref().filter(|hostname| !hostname.is_empty());
        let own_name = Some(request.name.as_str()).filter(|name| !name.is_empty());
        joined([
            self.new_tenant_warning(caller, tenant),
            hostname.and_then(|hostname| self.shared_hostname_warning(caller, tenant, hostname, own_name)),
            system_warning(&request.user_data, request.install.as_ref()),
        ])
    }
}

/// Checks the fields of a request that need no look at the site, and returns its tenant.
pub(super) fn requested_tenant(caller: &Caller, request: &CreateServersRequest) -> Result<TenantName, DetailedError> {
    let tenant = caller.tenant_for("tenant", &request.tenant)?.ok_or_else(|| invalid_field("tenant", "is missing"))?;
    required_text("tenant", tenant.as_str())?;
    caller.leave_to_operators("host", !["", proto::ANY_HOST].contains(&request.host.as_str()), "choosing a host")?;
    caller.leave_to_operators("allow_unhealthy", request.allow_unhealthy, "taking an unhealthy host")?;
    short_text("host", &request.host)?;
    short_text("same", &request.same)?;
    short_text("placement_group", &request.placement_group)?;
    short_text("beside", &request.beside)?;
    short_text("request_id", &request.request_id)?;
    check_label_count(request.labels.len())?;
    check_key_count(request.ssh_keys.len())?;
    Ok(tenant)
}

/// Completes the template for one server.
fn allocation_for(
    order: &Order,
    request: &CreateServersRequest,
    host: &MachineId,
    name: &str,
) -> forge::InstanceAllocationRequest {
    let mut allocation = forge::InstanceAllocationRequest { machine_id: Some(host.into()), ..order.template.clone() };
    name.clone_into(&mut allocation.metadata.get_or_insert_default().name);
    allocation.config.get_or_insert_default().tenant.get_or_insert_default().hostname = hostname_of(request, name);
    allocation
}

fn instance_ids(instances: &[forge::Instance]) -> Result<Vec<InstanceId>, OpError> {
    instances.iter().map(|instance| instance_id("id", instance.id.as_ref())).collect()
}
