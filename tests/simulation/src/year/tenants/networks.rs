//! Tenants create, peer and delete VPCs, and edit security groups.

use anyhow::{Context as _, Result, ensure};
use app::ops::{Caller, Role};
use proto::site::{
    AttachSecurityGroupRequest, CreateVpcRequest, DeleteSecurityGroupRequest, DeleteVpcRequest,
    ListSecurityGroupsRequest, ListVpcsRequest, PeerVpcsRequest, SecurityGroup, SecurityRule,
    UpdateSecurityGroupRequest, site_server::Site as _,
};
use tonic::{Code, Request};

use super::{
    calls::{as_tenant, ask, list_servers},
    servers::unless_empty,
};
use crate::{site::Site, tenants::TENANTS, violation::Check, world::tenants::Server, year::events::tenants::GroupRule};

/// The tenant sends its request twice, as after a lost response, and has to get one VPC.
pub(super) async fn create_vpc(site: &mut Site, tenant: &str, name: &str, is_routed: bool) -> Result<()> {
    let virtualization = if is_routed { "fnn" } else { "etv" }.to_owned();
    let wanted = CreateVpcRequest { name: name.to_owned(), virtualization, ..Default::default() };
    let key = site.world.tenants.requests.to_string();
    let request = || {
        let mut request = Request::new(wanted.clone());
        request.extensions_mut().insert(Caller::new(Role::OfTenant(tenant.into()), None).with_request_key(Some(&key)));
        request
    };
    let operators = site.controller.operators.clone();
    let created = ask(site, &format!("{tenant} creates VPC {name}"), operators.create_vpc(request())).await?;
    if let Some(first) = created
        && !site.controller.database.is_killed()
    {
        match site.call(operators.create_vpc(request())).await? {
            Ok(second) => {
                ensure!(second.get_ref().id == first.id, "a repeated request has created a second VPC {name}")
            }
            Err(status) => ensure!(status.code() != Code::AlreadyExists, "a repeated request is refused: {status}"),
        }
    }
    Ok(())
}

pub(super) async fn delete_vpc(site: &mut Site, tenant: &str, name: &str) -> Result<()> {
    let request = as_tenant(tenant, DeleteVpcRequest { vpc: name.to_owned() });
    let operators = site.controller.operators.clone();
    let what = format!("{tenant} deletes VPC {name}");
    if ask(site, &what, operators.delete_vpc(request)).await?.is_some() {
        site.world.tenants.vpc_groups.remove(&(tenant.to_owned(), name.to_owned()));
        judge_unused(site, &what, |server| server.tenant == tenant && server.vpc == name);
    }
    Ok(())
}

/// The site has accepted a deletion, which it may only while no server `uses` the thing.
fn judge_unused(site: &Site, what: &str, uses: impl Fn(&Server) -> bool) {
    if let Some(server) = site.world.tenants.servers.iter().find(|server| server.is_listed() && uses(server)) {
        site.violation(Check::Order, what, format!("{what}, although {} uses it", server.title()));
    }
}

pub(super) async fn peer(site: &mut Site, tenant: &str, vpc: &str, peer: &str, end: bool) -> Result<()> {
    let request = as_tenant(tenant, PeerVpcsRequest { vpc: vpc.to_owned(), peer: peer.to_owned(), end });
    let what = format!("{tenant} {} the peering of {vpc} and {peer}", if end { "ends" } else { "begins" });
    let operators = site.controller.operators.clone();
    if ask(site, &what, operators.peer_vpcs(request)).await?.is_none() {
        return Ok(());
    }
    site.count("peerings changed");
    for peering in [[tenant, vpc, peer], [tenant, peer, vpc]].map(|names| names.map(str::to_owned)) {
        if end {
            site.world.tenants.peerings.remove(&peering);
        } else {
            site.world.tenants.peerings.insert(peering);
        }
    }
    Ok(())
}

pub(super) async fn set_vpc_group(site: &mut Site, tenant: &str, vpc: &str, group: Option<&str>) -> Result<()> {
    let request = AttachSecurityGroupRequest { vpc: vpc.to_owned(), group: group.unwrap_or_default().to_owned() };
    let what = format!("{tenant} gives VPC {vpc} the group `{}`", request.group);
    let operators = site.controller.operators.clone();
    if ask(site, &what, operators.attach_security_group(as_tenant(tenant, request))).await?.is_some() {
        let key = (tenant.to_owned(), vpc.to_owned());
        match group {
            Some(group) => site.world.tenants.vpc_groups.insert(key, group.to_owned()),
            None => site.world.tenants.vpc_groups.remove(&key),
        };
    }
    Ok(())
}

pub(super) async fn delete_group(site: &mut Site, tenant: &str, name: &str) -> Result<()> {
    let request = as_tenant(tenant, DeleteSecurityGroupRequest { name: name.to_owned(), when_unused: false });
    let what = format!("{tenant} deletes security group {name}");
    let operators = site.controller.operators.clone();
    if ask(site, &what, operators.delete_security_group(request)).await?.is_some() {
        let tenants = &site.world.tenants;
        judge_unused(site, &what, |server| server.tenant == tenant && tenants.group_name_of(server) == Some(name));
        site.world.tenants.groups.entry(tenant.to_owned()).or_default().remove(name);
    }
    Ok(())
}

pub(super) async fn change_rule(
    site: &mut Site,
    tenant: &str,
    name: &str,
    place: u32,
    rule: Option<&GroupRule>,
) -> Result<()> {
    let rule = rule.map(|rule| security_rule(place, rule));
    let request = UpdateSecurityGroupRequest {
        name: name.to_owned(),
        add_rules: Vec::from_iter(rule.clone()),
        remove_rules: if rule.is_none() { vec![rule_id(place)] } else { Vec::new() },
        ..Default::default()
    };
    let what = format!("{tenant} changes rule {place} of security group {name}");
    let operators = site.controller.operators.clone();
    if ask(site, &what, operators.update_security_group(as_tenant(tenant, request))).await?.is_some()
        && let Some(group) = site.world.tenants.groups.entry(tenant.to_owned()).or_default().get_mut(name)
    {
        group.rules.retain(|kept| kept.priority != place);
        group.rules.extend(rule);
        group.rules.sort_by_key(|rule| rule.priority);
    }
    Ok(())
}

fn rule_id(priority: u32) -> String {
    format!("r{priority}")
}

pub(super) async fn put_group(
    site: &mut Site,
    tenant: &str,
    name: &str,
    stateful_egress: bool,
    rules: &[GroupRule],
) -> Result<()> {
    let rules = (1..).zip(rules).map(|(priority, rule)| security_rule(priority, rule)).collect();
    let group = SecurityGroup { name: name.to_owned(), stateful_egress, rules, ..Default::default() };
    let operators = site.controller.operators.clone();
    let call = operators.put_security_group(as_tenant(tenant, group.clone()));
    if ask(site, &format!("{tenant} writes security group {name}"), call).await?.is_some() {
        site.world.tenants.groups.entry(tenant.to_owned()).or_default().insert(name.to_owned(), group);
        site.count("security groups written");
    }
    Ok(())
}

fn security_rule(priority: u32, rule: &GroupRule) -> SecurityRule {
    let GroupRule { direction, action, protocol, ports, remote } = rule.clone();
    let rule = SecurityRule {
        id: rule_id(priority),
        direction,
        action,
        protocol,
        priority,
        destination_ports: ports,
        ..Default::default()
    };
    if rule.direction == "ingress" {
        SecurityRule { source: remote, ..rule }
    } else {
        SecurityRule { destination: remote, ..rule }
    }
}

/// Tenants read which groups, peerings and partitions they have, and expect no more than that from now on.
pub(super) async fn read_back(site: &mut Site) -> Result<()> {
    site.world.tenants.vpc_groups.clear();
    site.world.tenants.peerings.clear();
    for tenant in TENANTS {
        let listed =
            site.watch(site.controller.operators.list_vpcs(as_tenant(tenant, ListVpcsRequest::default()))).await;
        for vpc in listed.with_context(|| format!("listing the VPCs of {tenant}"))?.into_inner().vpcs {
            let tenants = &mut site.world.tenants;
            tenants
                .peerings
                .extend(vpc.peers.iter().map(|peer| [tenant, short(&vpc.name), short(peer)].map(str::to_owned)));
            if !vpc.security_group.is_empty() && vpc.state == "active" {
                tenants
                    .vpc_groups
                    .insert((tenant.to_owned(), short(&vpc.name).to_owned()), short(&vpc.security_group).to_owned());
            }
        }
        let request = as_tenant(tenant, ListSecurityGroupsRequest::default());
        let listed = site.watch(site.controller.operators.list_security_groups(request)).await;
        let groups = listed.with_context(|| format!("listing the groups of {tenant}"))?.into_inner().groups;
        let by_name = groups
            .into_iter()
            .map(|mut group| {
                group.rules.sort_by_key(|rule| rule.priority);
                (short(&group.name).to_owned(), group)
            })
            .collect();
        site.world.tenants.groups.insert(tenant.to_owned(), by_name);
    }
    for shown in list_servers(site).await? {
        site.world.tenants.change(&shown.id, |server| {
            short(&shown.vpc).clone_into(&mut server.vpc);
            server.group = unless_empty(&shown.security_group);
            server.partition = unless_empty(&shown.partition);
        });
    }
    Ok(())
}

/// Takes the tenant off a name such as `net@amber`.
fn short(name: &str) -> &str {
    name.split_once('@').map_or(name, |(own, _)| own)
}
