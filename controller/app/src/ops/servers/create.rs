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
    errors::with_server_field,
    existing::{completed_from, is_member, wanted_servers},
    labels::{REQUEST_DIGEST, new_label},
    neighbours::Location,
    placement::Demand,
    request::{allocation_template, request_digest, resolve_instance_type, server_names},
};
use crate::ops::{
    bounds::{WantedInstances, check_key_count},
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, invalid_field},
    error::OpError,
    fields::{check_label_count, check_metadata, instance_id, required_text, short_text},
    instances::allocate::InstanceNames,
    tenant_name::TenantName,
    tenants::{
        accounts::{check_quota, check_tenant_exists},
        capacity::hosts_of,
    },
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
        let tenant =
            caller.tenant_for("tenant", &request.tenant)?.ok_or_else(|| invalid_field("tenant", "is missing"))?;
        required_text("tenant", tenant.as_str())?;
        let names = server_names(request)?;
        // `same` is `rack` or the key of a label, in which all chosen hosts must agree.
        short_text("same", &request.same)?;
        short_text("placement_group", &request.placement_group)?;
        short_text("beside", &request.beside)?;
        short_text("request_id", &request.request_id)?;
        check_label_count(request.labels.len())?;
        check_key_count(request.ssh_keys.len())?;

        let placing = self.placing.lock().await;
        let cache = self.store.cached().await?;
        check_tenant_exists(&cache, caller, &tenant)?;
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

    /// Refuses a template that is too large, before it is copied for each of `count` servers.
    fn check_template(
        &self,
        cache: &SiteCache,
        caller: &Caller,
        template: &forge::InstanceAllocationRequest,
        count: usize,
    ) -> Result<(), DetailedError> {
        let metadata = &check_metadata(template.metadata.clone().unwrap_or_default())?;
        let Some(config) = &template.config else { return Ok(()) };
        self.check_instance_bounds(caller, cache, WantedInstances { config, metadata, count, former: None })
    }

    /// Returns the request with what it takes over from the group that it grows, if it grows one.
    fn completed_request(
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
        let location = &Location::of_request(cache, caller, tenant, request, live)?;
        let instance_type = &resolve_instance_type(cache, &request.r#type)?;
        let mut template = allocation_template(cache, caller, tenant, instance_type, request)?;
        template.metadata.get_or_insert_default().labels.push(new_label(REQUEST_DIGEST, &digest));
        self.check_template(cache, caller, &template, names.len()).map_err(with_server_field)?;
        if let Some(record) = cache.tenants.get(tenant.as_str()).pop() {
            let rented = self.count_of(cache, tenant, instance_type);
            check_quota(&record, instance_type, rented, names.len())?;
        }

        let mut demand = Demand {
            tenant,
            count: names.len(),
            instance_type,
            location,
            config: template.config.as_ref(),
            excluded_hosts: BTreeSet::new(),
        };
        // If the hosts run out, the reason why the last one refused tells the client more than "no capacity".
        let mut last_refusal = None;
        for _ in 0..MAX_TRIES {
            let hosts = match self.place(cache, &demand).await {
                Ok(hosts) => hosts,
                Err(error) => return Err(last_refusal.unwrap_or(error)),
            };
            let requests = hosts.iter().zip(names).map(|(host, name)| allocation_for(&template, host, name)).collect();
            let refusal = match self.allocate_together(caller, requests, InstanceNames::Unique).await {
                Ok(instances) => return Ok(instance_ids(&instances)?),
                Err(refusal) => refusal,
            };
            let OpError::InBatch { index, error } = refusal.error() else { return Err(with_server_field(refusal)) };
            demand.excluded_hosts.extend(hosts.get(*index).cloned());
            match **error {
                // These errors name the host, of which a tenant is told nothing.
                OpError::HostTaken { .. } | OpError::Unallocatable { .. } => {}
                // This host cannot fulfil the config, but another one may.
                OpError::FailedPrecondition(_) => last_refusal = Some(with_server_field(refusal)),
                _ => return Err(with_server_field(refusal)),
            }
        }
        Err(last_refusal.unwrap_or_else(|| demand.no_capacity()))
    }
}

/// Completes the template for one server, whose name is also its host name.
fn allocation_for(
    template: &forge::InstanceAllocationRequest,
    host: &MachineId,
    name: &str,
) -> forge::InstanceAllocationRequest {
    let mut request = forge::InstanceAllocationRequest { machine_id: Some(host.into()), ..template.clone() };
    name.clone_into(&mut request.metadata.get_or_insert_default().name);
    request.config.get_or_insert_default().tenant.get_or_insert_default().hostname = Some(name.to_owned());
    request
}

fn instance_ids(instances: &[forge::Instance]) -> Result<Vec<InstanceId>, OpError> {
    instances.iter().map(|instance| instance_id("id", instance.id.as_ref())).collect()
}
