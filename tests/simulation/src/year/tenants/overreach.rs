//! A tenant asks for more than it may have, and an operator for what a server still uses. The site has to refuse each.

use anyhow::Result;
use proto::{
    site::{
        CreateVpcRequest, DeleteVpcRequest, ReleaseAddressRequest, SetVpcSourceCheckRequest, site_server::Site as _,
    },
    tenants::{self, CreateServersRequest, PublicAddressRef, TenantRef, UpdateServerRequest, UpdateTenantRequest},
};
use tonic::Request;

use super::calls::{as_tenant, ask, ask_in_vain, current, list_servers};
use crate::{site::Site, violation::Check, world::tenants::Server, year_files::INSTANCE_TYPE};

pub(super) async fn try_all(site: &mut Site, at: usize) -> Result<()> {
    let Some(server) = site.world.tenants.on_host(at).cloned() else { return Ok(()) };
    let Some(shown) = current(site, &server).await? else { return Ok(()) };
    Box::pin(as_its_tenant(site, &server, &shown)).await?;
    Box::pin(as_operator(site, &server, &shown)).await?;
    Box::pin(beyond_quota(site, &server, 0)).await?;
    Box::pin(beyond_quota(site, &server, 1)).await
}

fn one_more(server: &Server) -> CreateServersRequest {
    CreateServersRequest { name: "surplus".to_owned(), vpc: server.vpc.clone(), ..Default::default() }
}

async fn as_its_tenant(site: &mut Site, server: &Server, shown: &tenants::Server) -> Result<()> {
    let operators = site.controller.operators.clone();
    let tenant = &server.tenant;
    let request = as_tenant(tenant, SetVpcSourceCheckRequest { vpc: server.vpc.clone(), source_check: false });
    let what = format!("{tenant} turns the source check off");
    ask_in_vain(site, Check::Order, &what, operators.set_vpc_source_check(request)).await?;
    let prefixes = vec!["10.20.64.0/24".to_owned()];
    let request = as_tenant(tenant, CreateVpcRequest { name: "surplus".to_owned(), prefixes, ..Default::default() });
    ask_in_vain(
        site,
        Check::Order,
        &format!("{tenant} takes a prefix beyond its block"),
        operators.create_vpc(request),
    )
    .await?;
    let request = as_tenant(tenant, CreateServersRequest { allow_unhealthy: true, ..one_more(server) });
    ask_in_vain(site, Check::Order, &format!("{tenant} asks for an unhealthy host"), operators.create_servers(request))
        .await?;
    let Some(address) = shown.public_addresses.first() else { return Ok(()) };
    let request = as_tenant(tenant, PublicAddressRef { name: address.clone(), ..Default::default() });
    let what = format!("{tenant} gives an attached address back");
    ask_in_vain(site, Check::Order, &what, operators.delete_public_address(request)).await?;
    if !site.world.tenants.vpc_groups.contains_key(&(tenant.clone(), server.vpc.clone())) {
        let security_group = Some(String::new());
        let request = UpdateServerRequest { server: server.id.clone(), security_group, ..Default::default() };
        let what = format!("{} has a public address and loses its group", server.title());
        ask_in_vain(site, Check::Order, &what, operators.update_server(as_tenant(tenant, request))).await?;
    }
    Ok(())
}

async fn as_operator(site: &mut Site, server: &Server, shown: &tenants::Server) -> Result<()> {
    let operators = site.controller.operators.clone();
    let title = server.title();
    let request = Request::new(TenantRef { tenant: server.tenant.clone(), ..Default::default() });
    let what = format!("an operator deletes the tenant of {title}");
    ask_in_vain(site, Check::Order, &what, operators.delete_tenant(request)).await?;
    let request = Request::new(DeleteVpcRequest { vpc: format!("{}@{}", server.vpc, server.tenant) });
    ask_in_vain(site, Check::Order, &format!("an operator deletes the VPC of {title}"), operators.delete_vpc(request))
        .await?;
    for address in shown.addresses.clone() {
        let request = Request::new(ReleaseAddressRequest { address });
        let what = format!("an operator frees the address of {title}");
        ask_in_vain(site, Check::Order, &what, operators.release_address(request)).await?;
    }
    let host = site.hosts[server.at].name.clone();
    let request =
        CreateServersRequest { tenant: server.tenant.clone(), host, allow_unhealthy: true, ..one_more(server) };
    let what = format!("an operator puts another server on the host of {title}");
    ask_in_vain(site, Check::Order, &what, operators.create_servers(Request::new(request))).await
}

/// An operator leaves the tenant room for so many hosts, for the time of a request for one more.
async fn beyond_quota(site: &mut Site, server: &Server, room: u32) -> Result<()> {
    let operators = site.controller.operators.clone();
    let tenant = &server.tenant;
    let kept =
        list_servers(site).await?.into_iter().filter(|shown| shown.tenant == *tenant && shown.state != "terminating");
    let quota = [(INSTANCE_TYPE.to_owned(), u32::try_from(kept.count())? + room)].into();
    let request = Request::new(UpdateTenantRequest { tenant: tenant.clone(), quota, ..Default::default() });
    if ask(site, &format!("{tenant} gets a quota"), operators.update_tenant(request)).await?.is_none() {
        return Ok(());
    }
    let call =
        operators.create_servers(as_tenant(tenant, CreateServersRequest { count: Some(room + 1), ..one_more(server) }));
    ask_in_vain(site, Check::Order, &format!("{tenant} asks for a host beyond its quota"), call).await?;
    let request = Request::new(UpdateTenantRequest { tenant: tenant.clone(), clear_quota: true, ..Default::default() });
    ask(site, &format!("the quota of {tenant} ends"), operators.update_tenant(request)).await.map(drop)
}
