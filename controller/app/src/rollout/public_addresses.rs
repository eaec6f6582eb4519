//! Keeps a rollout from taking away what tenants' public addresses need. It does no I/O.

use std::collections::BTreeSet;

use fleet::{
    Dpu, HostRecord, PublicAddress, SiteCache,
    network::{PublicObstacle, public_addresses, public_port},
};

use super::config::FleetConfig;

/// A refusal has at most so many lines.
const MAX_LINES: usize = 20;

/// Returns a line for each address that would lose its pool or its way out. What is lost already is no reason.
pub(super) fn conflicts(active: &FleetConfig, target: &FleetConfig, cache: &SiteCache) -> Vec<String> {
    let loses_pool = |address| {
        active.servers.public_pools.pool_of(address).is_some() && target.servers.public_pools.pool_of(address).is_none()
    };
    let changes_network = active.network != target.network;
    let mut lines = BTreeSet::new();
    for public in cache.public_addresses.all() {
        if loses_pool(public.address) {
            lines.insert(format!("public_pools: {} of tenant `{}` would be in no pool", public.address, public.tenant));
        }
        if changes_network {
            lines.extend(lost_way(active, target, cache, &public));
        }
    }
    for route in cache.former_routes.all() {
        if loses_pool(route.address) {
            lines.insert(format!("public_pools: DPU {} has not confirmed the end of {}", route.dpu, route.address));
        }
    }
    lines.into_iter().take(MAX_LINES).collect()
}

fn lost_way(active: &FleetConfig, target: &FleetConfig, cache: &SiteCache, public: &PublicAddress) -> Option<String> {
    let record = cache.host(&cache.host_of_instance(public.instance?)?)?;
    let instance = record.instance.as_ref()?;
    let networks = cache.networks();
    let vpc = networks.vpc(public_port(instance.target_interfaces())?.vpc)?;
    if PublicObstacle::in_network(&active.network, instance, vpc).is_some() {
        return None;
    }
    let obstacle = PublicObstacle::in_network(&target.network, instance, vpc)?;
    Some(format!("fnn: {} is attached in VPC `{}`, and {obstacle}", public.address, vpc.name))
}

/// Returns true if a DPU has taken an agent or templates from the target that do not route its public addresses.
pub(super) fn are_lost_on(record: &HostRecord, dpu: &Dpu, active: &FleetConfig, target: &FleetConfig) -> bool {
    if !dpu.primary() || public_addresses(record).is_empty() {
        return false;
    }
    let Some(port) = record.instance.as_ref().and_then(|instance| public_port(&instance.interfaces)) else {
        return false;
    };
    let Some(running) = record.observations.get(&dpu.id).and_then(|report| report.details.software.as_deref()) else {
        return false;
    };
    let has_new_agent = running.takes_agent && active.agent != target.agent;
    let has_new_templates = running.takes_templates && active.templates_sha256() != target.templates_sha256();
    let is_in_routed_vpc = port.vrf_loopback.is_some();
    let routes_them = if is_in_routed_vpc { running.routes_public_routed } else { running.routes_public_bridged };
    (has_new_agent || has_new_templates) && !routes_them
}
