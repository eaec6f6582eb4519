//! Tenants create and delete VPCs, and edit security groups.

use anyhow::{Context as _, Result, ensure};
use app::ops::{Caller, Role};
use proto::site::{
    CreateVpcRequest, DeleteVpcRequest, ListSecurityGroupsRequest, SecurityGroup, SecurityRule, site_server::Site as _,
};

use tonic::{Code, Request};

use super::{
    calls::{as_tenant, ask, list_servers},
    servers::unless_empty,
};
use crate::{site::Site, tenants::TENANTS, year::events::tenants::GroupRule};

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
    ask(site, &format!("{tenant} deletes VPC {name}"), operators.delete_vpc(request)).await.map(drop)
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
    let rule = SecurityRule { direction, action, protocol, priority, destination_ports: ports, ..Default::default() };
    if rule.direction == "ingress" {
        SecurityRule { source: remote, ..rule }
    } else {
        SecurityRule { destination: remote, ..rule }
    }
}

/// Tenants read which groups they have, and which servers these protect, and expect no more than that from now on.
pub(super) async fn read_groups_back(site: &mut Site) -> Result<()> {
    for tenant in TENANTS {
        let request = as_tenant(tenant, ListSecurityGroupsRequest::default());
        let listed = site.watch(site.controller.operators.list_security_groups(request)).await;
        let groups = listed.with_context(|| format!("listing the groups of {tenant}"))?.into_inner().groups;
        let by_name = groups.into_iter().map(|group| (group.name.clone(), group)).collect();
        site.world.tenants.groups.insert(tenant.to_owned(), by_name);
    }
    for shown in list_servers(site).await? {
        site.world.tenants.change(&shown.id, |server| server.group = unless_empty(&shown.security_group));
    }
    Ok(())
}
