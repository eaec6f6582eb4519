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
//!
//! A check takes the same steps, with other [`Premises`], in a transaction that is rolled back.

use std::collections::BTreeSet;

use fleet::{Instance, InstanceId, SiteCache};
use proto::{
    MachineId, forge,
    tenants::{CreateServersRequest, Server},
};
use types::Timestamp;

use super::{
    existing::{completed_from, is_member, wanted_servers},
    labels::{REQUEST_DIGEST, new_label},
    order::Order,
    placement::Demand,
    request::{hostname_of, request_digest, server_names},
};
use crate::ops::{
    bounds::check_key_count,
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, invalid_field},
    error::OpError,
    fields::{check_label_count, instance_id, required_text, short_text},
    free_hosts::outlook::Outlook,
    held_release::will_release_end,
    instances::{
        allocate::{InstanceNames, Terms},
        warnings::{joined, system_warning},
    },
    tenant_name::TenantName,
    tenants::{
        accounts::check_tenant_exists,
        capacity::{count_for_quota, hosts_of},
    },
    vacancies::Horizon,
};

/// How many placements are tried before the request fails. Each try holds the database's writer.
const MAX_TRIES: usize = 20;

/// What a request for servers takes for granted. A real one has the default.
#[derive(Default)]
pub(super) struct Premises {
    pub(super) outlook: Outlook,
    /// So many more servers need a host in the same place.
    pub(super) others: usize,
    /// So many more need a host of the same type in any place.
    pub(super) others_elsewhere: usize,
    /// The request ends before the quota and the hosts are counted.
    pub(super) skips_hosts: bool,
}

/// A request for servers, with the caller and the site that it meets.
#[derive(Clone, Copy)]
struct Asked<'a> {
    cache: &'a SiteCache,
    caller: &'a Caller,
    tenant: &'a TenantName,
    request: &'a CreateServersRequest,
    premises: &'a Premises,
}

impl Operations {
    /// Chooses hosts and allocates them in one transaction. The same request again returns the same servers.
    pub async fn create_servers_detailed(
        &self,
        caller: &Caller,
        request: &CreateServersRequest,
    ) -> Result<Vec<Server>, DetailedError> {
        let ids = self.create_servers_on(caller, request, &Premises::default()).await?;
        let cache = self.store.cached().await?;
        let hosts = ids.into_iter().filter_map(|id| cache.host_of_instance(id));
        Ok(hosts.filter_map(|host| self.server_view(&cache, caller, &host)).collect())
    }

    /// Returns the ids of all servers that the request asks for, in the order of the names.
    pub(super) async fn create_servers_on(
        &self,
        caller: &Caller,
        request: &CreateServersRequest,
        premises: &Premises,
    ) -> Result<Vec<InstanceId>, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        let tenant = &requested_tenant(caller, request)?;
        let names = server_names(request)?;

        let _placing = self.placing.lock().await;
        let cache = &*self.store.cached().await?;
        // A host on the site's own network needs no VPC, so its allocation can be the first that names its tenant.
        if request.network.as_ref().is_none_or(|network| !network.auto) {
            check_tenant_exists(cache, caller, tenant)?;
        }
        let hosts = hosts_of(cache, tenant);
        let mut live: Vec<&Instance> = hosts.iter().filter_map(|record| record.instance.as_ref()).collect();
        live.retain(|instance| premises.outlook.keeps(instance));
        live.sort_by(|one, other| one.metadata.name.cmp(&other.metadata.name));
        let wanted = wanted_servers(request, &names, &live)?;
        let missing: Vec<String> =
            wanted.iter().filter(|server| server.existing.is_none()).map(|server| server.name.clone()).collect();

        let mut created = Vec::new();
        if !missing.is_empty() {
            let asked = Asked { cache, caller, tenant, request, premises };
            created = Box::pin(self.allocate_servers(asked, &missing, &live)).await?;
        }
        let mut created = created.into_iter();
        Ok(wanted.iter().filter_map(|server| server.existing.or_else(|| created.next())).collect())
    }

    /// Returns how many of a tenant's hosts of a type count against its quota, in an outlook.
    fn count_in_outlook(&self, Asked { cache, tenant, premises, .. }: Asked<'_>, instance_type: &str) -> usize {
        let outlook = &premises.outlook;
        if outlook.horizon == Horizon::Now {
            return self.count_of(cache, tenant, instance_type);
        }
        let now = Timestamp::now();
        let hosts = hosts_of(cache, tenant);
        let mut held = Vec::new();
        let mut kept = Vec::new();
        for instance in hosts.iter().filter_map(|record| record.instance.as_ref()) {
            if outlook.keeps(instance) {
                kept.push(instance);
            } else if cache.current(&instance.host).is_some_and(|host| !will_release_end(&host, &self.queries, now)) {
                held.push(Instance {
                    deletion_requested_at: instance.deletion_requested_at.or(Some(now)),
                    ..instance.clone()
                });
            }
        }
        count_for_quota(held.iter().chain(kept), instance_type, self.settings.max_unfinished_releases())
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
        asked: Asked<'_>,
        names: &[String],
        live: &[&Instance],
    ) -> Result<Vec<InstanceId>, DetailedError> {
        let Asked { cache, caller, tenant, request, premises } = asked;
        let Premises { outlook, others, others_elsewhere, skips_hosts } = premises;
        // A paused site or a missing audit reason would fail on every host, so no host is tried.
        self.store.check_pause()?;
        if let Some(author) = caller.author().filter(|_| !caller.is_on_trial()) {
            author.check_reason()?;
        }
        let digest = request_digest(request);
        let request = &self.completed_request(cache, caller, request, live);
        let mut order = self.order(cache, caller, tenant, request, names.len(), live)?;
        if *skips_hosts {
            return Ok(Vec::new());
        }
        order.count += others;
        order.template.metadata.get_or_insert_default().labels.push(new_label(REQUEST_DIGEST, &digest));
        order.keep_types_within_quota(cache, |of_type| self.count_in_outlook(asked, of_type) + others_elsewhere)?;
        self.settle_placement_group(cache, &mut order, request, outlook).await?;

        let terms = Terms { names: InstanceNames::Unique, prefixes: order.prefixes, outlook };
        let mut demand =
            Demand { order: &order, outlook, others_elsewhere: *others_elsewhere, excluded_hosts: BTreeSet::new() };
        // If the hosts run out, the reason why the last one refused tells the client more than "no capacity".
        let mut last_refusal = None;
        for _ in 0..MAX_TRIES {
            let hosts = match self.place(cache, caller, &demand).await {
                Ok(hosts) => hosts,
                Err(error) => return Err(last_refusal.unwrap_or(error)),
            };
            let requests = hosts.iter().zip(names).map(|(host, name)| allocation_for(&order, request, host, name));
            let allocated = self.allocate_together(caller, requests.collect(), terms);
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
        Err(last_refusal.unwrap_or_else(|| demand.no_capacity(None)))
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
