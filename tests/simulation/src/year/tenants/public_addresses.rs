//! Tenants take, move and give back public addresses, and the judge holds their states against the DPUs' routes.

use std::{collections::BTreeSet, net::IpAddr};

use anyhow::{Context as _, Result};
use ipnet::IpNet;
use proto::{
    site::site_server::Site as _,
    tenants::{
        AttachPublicAddressRequest, CreatePublicAddressRequest, ListPublicAddressesRequest, PublicAddress,
        PublicAddressRef,
    },
};

use super::{
    calls::{as_tenant, ask, list_servers},
    flow::{End, Flow},
    operator::BLOCKS,
    ready::{NOTICE_GRACE, ORDER_GRACE},
    traffic::{OUTSIDE, SERVICES},
};
use crate::{site::Site, tenants::TENANTS, violation::Check, world::tenants::Server, year::rollouts::has_obstacle};

pub(super) async fn attach(site: &mut Site, tenant: &str, name: &str, server: &str) -> Result<()> {
    let operators = site.controller.operators.clone();
    site.world.tenants.uses_public_addresses = true;
    let request = as_tenant(tenant, CreatePublicAddressRequest { name: name.to_owned(), ..Default::default() });
    ask(site, &format!("{tenant} takes public address {name}"), operators.create_public_address(request)).await?;
    let request = AttachPublicAddressRequest { name: name.to_owned(), server: server.to_owned(), ..Default::default() };
    let were_ready = ready_servers(site).await?;
    let versions = instance_versions(site).await?;
    let call = operators.attach_public_address(as_tenant(tenant, request));
    if let Some(public) = ask(site, &format!("{tenant} attaches {name} to {server}"), call).await? {
        site.say(&format!("{name} of {tenant} is {}", public.address), "");
        site.count("public addresses attached");
        note_new_versions(site, &versions).await?;
        if public.server != server {
            let text = format!("{name} of {tenant} is attached to `{}`, and not to {server}", public.server);
            site.violation(Check::Order, &text, &text);
        }
        if ready_servers(site).await? < were_ready {
            let text = format!("attaching {name} of {tenant} has ended a server's readiness");
            site.violation(Check::Ready, &text, &text);
        }
    }
    Ok(())
}

/// Returns the number of each instance's desired version, by its id.
async fn instance_versions(site: &mut Site) -> Result<BTreeSet<(String, u64)>> {
    site.read_truth().await?;
    let instances = site.truth.hosts.iter().filter_map(|record| record.instance.as_ref());
    Ok(instances.map(|instance| (instance.id.to_string(), instance.desired_instance_version.number())).collect())
}

/// An instance stays ready while its DPUs lack only the versions that a request for an address has brought about.
async fn note_new_versions(site: &mut Site, before: &BTreeSet<(String, u64)>) -> Result<()> {
    let after = instance_versions(site).await?;
    site.world.tenants.address_versions.extend(after.difference(before).cloned());
    Ok(())
}

/// Counts the servers that are shown as ready.
async fn ready_servers(site: &Site) -> Result<usize> {
    if site.controller.database.is_killed() {
        return Ok(0);
    }
    Ok(list_servers(site).await?.iter().filter(|server| server.state == "ready").count())
}

pub(super) async fn delete(site: &mut Site, tenant: &str, name: &str) -> Result<()> {
    let operators = site.controller.operators.clone();
    let request = || as_tenant(tenant, PublicAddressRef { name: name.to_owned(), ..Default::default() });
    let versions = instance_versions(site).await?;
    ask(site, &format!("{tenant} detaches {name}"), operators.detach_public_address(request())).await?;
    note_new_versions(site, &versions).await?;
    ask(site, &format!("{tenant} gives {name} back"), operators.delete_public_address(request())).await.map(drop)
}

/// A DPU routes a public address to its host.
struct Route {
    address: IpAddr,
    /// The index of the host.
    at: usize,
    /// The host's own address is in this tenant's block.
    tenant: Option<&'static str>,
}

fn routes(site: &Site) -> Vec<Route> {
    let mut routes = Vec::new();
    // A DPU has no power while its host is off.
    for dpu in site.dpus.iter().filter(|dpu| site.machines.with(&site.hosts[dpu.host].bmc, |machine| machine.on)) {
        for port in dpu.hbn.planes().flat_map(|plane| &plane.ports) {
            for address in &port.public_addresses {
                routes.push(Route { address: *address, at: dpu.host, tenant: tenant_with(port.address) });
            }
        }
    }
    routes
}

fn tenant_with(address: IpAddr) -> Option<&'static str> {
    let has_address = |block: &str| block.parse::<IpNet>().is_ok_and(|block| block.contains(&address));
    TENANTS.into_iter().zip(BLOCKS).find(|(_, block)| has_address(block)).map(|(tenant, _)| tenant)
}

pub(super) async fn judge(site: &Site) -> Result<()> {
    if !site.world.tenants.uses_public_addresses {
        return Ok(());
    }
    let routes = routes(site);
    for route in &routes {
        if routes.iter().any(|other| other.address == route.address && other.tenant != route.tenant) {
            let text = format!("public address {} is routed for two tenants", route.address);
            site.violation(Check::Isolation, &text, &text);
        }
    }
    let mut attached = Vec::new();
    for tenant in TENANTS {
        let request = as_tenant(tenant, ListPublicAddressesRequest::default());
        let listed = site.watch(site.controller.operators.list_public_addresses(request)).await;
        for shown in listed.context("listing public addresses")?.into_inner().public_addresses {
            let address = shown.address.parse()?;
            attached.extend(host_of_server(site, &shown.server_id).map(|at| (address, at)));
            if let Some(truth) = contradiction(site, &routes, &shown, address) {
                let text = format!("public address {} of {tenant} is `{}`, but {truth}", shown.name, shown.state);
                site.suspect(Check::Ready, &text, NOTICE_GRACE, &text);
            }
        }
    }
    for route in routes.iter().filter(|route| !attached.contains(&(route.address, route.at))) {
        if !has_obstacle(site, route.at) && !site.is_held(route.at) {
            let text =
                format!("the DPU of host-{} still routes {}, which its server lacks", route.at + 1, route.address);
            site.suspect(Check::Order, &text, ORDER_GRACE, &text);
        }
    }
    Ok(())
}

/// Returns the index of a server's host. After a restore, the site can have a server that its tenant has given back, and
/// keeps its address attached until the tenant repeats that (docs/recovery.md).
fn host_of_server(site: &Site, id: &str) -> Option<usize> {
    if let Some(server) = site.world.tenants.servers.iter().find(|server| server.id == id) {
        return Some(server.at);
    }
    site.hosts.iter().position(|host| {
        let instance = site.truth.host(&host.id).and_then(|record| record.instance.as_ref());
        instance.is_some_and(|instance| instance.id.to_string() == id && instance.deletion_requested_at.is_none())
    })
}

/// Says what speaks against the state that a tenant is shown.
fn contradiction(site: &Site, routes: &[Route], shown: &PublicAddress, address: IpAddr) -> Option<String> {
    let mut hosts = routes.iter().filter(|route| route.address == address).map(|route| route.at);
    let is_routed = |at: usize| format!("the DPU of host-{} routes it", at + 1);
    if shown.state == "pending" && !(0..site.hosts.len()).any(|at| has_obstacle(site, at) || site.is_held(at)) {
        let server = site.world.tenants.servers.iter().find(|server| server.id == shown.server_id);
        if server.is_some_and(Server::is_said_to_work) {
            return Some(format!("no DPU has a reason to wait: {}", shown.details));
        }
    }
    if shown.state == "detached" {
        return hosts.next().map(is_routed);
    }
    let server = site.world.tenants.servers.iter().find(|server| server.id == shown.server_id)?;
    if shown.state == "attached"
        && let Some(other) = hosts.find(|at| *at != server.at)
    {
        return Some(is_routed(other));
    }
    // A pending move has to work on its new server, whatever the former one does.
    if shown.state == "failed" || !server.is_said_to_work() {
        return None;
    }
    wrong_traffic(site, server, address)
}

/// Sends probes from and to the outside, and describes the first whose fate the server's group does not ask for.
fn wrong_traffic(site: &Site, server: &Server, address: IpAddr) -> Option<String> {
    if site.world.tenants.group_of(server).is_none() {
        return Some(format!("{} has no security group", server.title()));
    }
    let public = End { server: Some(server), address };
    for service in SERVICES {
        for flow in [Flow::new(OUTSIDE, public, service), Flow::new(public, OUTSIDE, service)] {
            let is_wanted = flow.is_wanted(&site.world.tenants);
            match flow.send(site) {
                Ok(()) if is_wanted => site.count("public probes that arrived"),
                Ok(()) => return Some(format!("{flow} arrives against its group")),
                Err(obstacle) if is_wanted => return Some(format!("{flow} is lost: {}", obstacle.text)),
                Err(_) => {}
            }
        }
    }
    None
}
