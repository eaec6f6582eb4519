//! Creates servers.
//!
//! # Invariant
//!
//! A request creates all its servers or none. The same request returns them while none is released. It is refused if
//! some are released, and creates new ones if all are.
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
    labels::{REQUEST_DIGEST, REQUEST_NAME, label},
    placement::Demand,
    request::{allocation_template, request_digest, resolve_instance_type, server_names},
};
use crate::{
    input::user_data,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::{DetailedError, field_error, invalid_field},
        error::OpError,
        fields::{instance_id, required_text, short_text},
        instances::allocate::InstanceNames,
        reason::Reason,
        tenant_name::TenantName,
        tenants::{
            accounts::{check_quota, check_tenant_exists},
            capacity::{count_of, hosts_of},
        },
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

        let placing = self.placing.lock().await;
        let cache = self.store.cached().await?;
        check_tenant_exists(&cache, caller, &tenant)?;
        let ids = match find_already_created(&cache, &tenant, &names, request)? {
            Some(ids) => ids,
            None => Box::pin(self.allocate_servers(&cache, caller, &tenant, &names, request)).await?,
        };
        drop(placing);

        let cache = self.store.cached().await?;
        let hosts = ids.into_iter().filter_map(|id| cache.host_of_instance(id));
        Ok(hosts.filter_map(|host| self.server_view(&cache, caller, &host)).collect())
    }

    /// Allocates one host for each name, and returns the instances' ids in the order of the names.
    async fn allocate_servers(
        &self,
        cache: &SiteCache,
        caller: &Caller,
        tenant: &TenantName,
        names: &[String],
        request: &CreateServersRequest,
    ) -> Result<Vec<InstanceId>, DetailedError> {
        // A paused site or a missing audit reason would fail on every host, so no host is tried.
        self.store.check_pause()?;
        if let Some(author) = caller.author() {
            author.check_reason()?;
        }
        let instance_type = &resolve_instance_type(cache, &request.r#type)?;
        let template = allocation_template(cache, caller, tenant, instance_type, request)?;
        if let Some(record) = cache.tenants.get(tenant.as_str()).pop() {
            let rented = count_of(cache, tenant, instance_type);
            check_quota(&record, instance_type, rented, names.len())?;
        }

        let mut demand = Demand {
            tenant,
            count: names.len(),
            instance_type,
            same: &request.same,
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

/// Returns the servers that this request has created before, or `None` if its names are free. The request is refused if
/// a different request has one of the names, or if only some of its own servers are left.
fn find_already_created(
    cache: &SiteCache,
    tenant: &TenantName,
    names: &[String],
    request: &CreateServersRequest,
) -> Result<Option<Vec<InstanceId>>, DetailedError> {
    let hosts = hosts_of(cache, tenant);
    let instances = hosts.iter().filter_map(|record| record.instance.as_ref());
    let holders: Vec<&Instance> = instances.filter(|instance| holds_a_name(instance, &request.name, names)).collect();
    let Some(first_holder) = holders.first() else { return Ok(None) };

    let digest = request_digest(request);
    let mut ids = Vec::new();
    for name in names {
        let created =
            holders.iter().find(|holder| holder.metadata.name == *name && was_created_by(holder, request, &digest));
        if let Some(instance) = created {
            ids.push(instance.id);
        }
    }
    if ids.len() == names.len() {
        return Ok(Some(ids));
    }

    let why = if was_created_by(first_holder, request, &digest) {
        format!("{} of the {} servers `{}` are left", holders.len(), names.len(), request.name)
    } else {
        format!("`{}` is taken by a different request", request.name)
    };
    Err(field_error(OpError::AlreadyExists, "name", why).because(Reason::NameTaken))
}

/// Returns true if an instance, or the request that created it, has a name that a new request wants. An instance that
/// is being released holds no name.
fn holds_a_name(instance: &Instance, request_name: &str, server_names: &[String]) -> bool {
    if instance.deletion_requested_at.is_some() {
        return false;
    }
    let is_wanted =
        |name: &str| name == request_name || server_names.iter().any(|wanted| wanted.eq_ignore_ascii_case(name));
    is_wanted(&instance.metadata.name) || label(instance, REQUEST_NAME).is_some_and(is_wanted)
}

/// Returns true if an equal request created the instance. The digest leaves the user data out, so that is compared too.
fn was_created_by(instance: &Instance, request: &CreateServersRequest, digest: &str) -> bool {
    let user_data = instance.config.os.as_ref().and_then(|os| os.user_data.as_deref());
    label(instance, REQUEST_DIGEST) == Some(digest)
        && user_data.unwrap_or_default() == user_data::cleaned(&request.user_data)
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
