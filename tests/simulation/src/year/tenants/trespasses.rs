//! A tenant reaches for what another has. The site has to refuse each request, and to show it nothing (docs/tenants.md).

use anyhow::{Context as _, Result};
use proto::{
    common::InstanceId,
    forge::{InstancePowerRequest, InstanceReleaseRequest, forge_server::Forge as _},
    site::{
        ApiTokenRef, AttachSecurityGroupRequest, CreateSegmentRequest, CreateVpcRequest, DeleteSecurityGroupRequest,
        ListSecurityGroupsRequest, ListVpcsRequest, PeerVpcsRequest, SecurityGroupRef, UpdateSecurityGroupRequest,
        UpdateVpcRequest, VpcRef, site_server::Site as _,
    },
    tenants::{
        self, AttachPublicAddressRequest, CreateServersRequest, ListUsageRequest, PublicAddressRef,
        ReinstallServerRequest, ServerRef, UpdateServerRequest,
    },
};
use tonic::{Request, Response, Status};

use super::calls::{as_tenant, ask_in_vain, current};
use crate::{site::Site, violation::Check, world::tenants::Server, year::events::tenants::FIRST_VPC};

struct Intruder<'a> {
    site: &'a mut Site,
    tenant: &'a str,
    victim: Server,
    shown: tenants::Server,
}

pub(super) async fn try_all(site: &mut Site, tenant: &str, at: usize) -> Result<()> {
    let Some(victim) = site.world.tenants.on_host(at).filter(|server| server.tenant != tenant).cloned() else {
        return Ok(());
    };
    let Some(shown) = current(site, &victim).await? else { return Ok(()) };
    let mut intruder = Intruder { site, tenant, victim, shown };
    Box::pin(intruder.try_server()).await?;
    Box::pin(intruder.try_vpc()).await?;
    Box::pin(intruder.try_belongings()).await?;
    Box::pin(intruder.read_lists()).await
}

impl Intruder<'_> {
    fn request<T>(&self, message: T) -> Request<T> {
        as_tenant(self.tenant, message)
    }

    async fn attempt<T>(&mut self, doing: &str, call: impl Future<Output = Result<Response<T>, Status>>) -> Result<()> {
        let what = format!("{} {doing} {}", self.tenant, self.victim.title());
        ask_in_vain(self.site, Check::Isolation, &what, call).await
    }

    async fn try_server(&mut self) -> Result<()> {
        let operators = self.site.controller.operators.clone();
        let id = self.victim.id.clone();
        let by_id = ServerRef { server: id.clone(), tenant: String::new() };
        let by_name = ServerRef { server: self.victim.name.clone(), tenant: self.victim.tenant.clone() };
        for server in [by_id, by_name] {
            self.attempt("reads", operators.get_server(self.request(server.clone()))).await?;
            self.attempt("stops", operators.stop_server(self.request(server.clone()))).await?;
            self.attempt("restarts", operators.restart_server(self.request(server.clone()))).await?;
            self.attempt("deletes", operators.delete_server(self.request(server))).await?;
        }
        let request = ReinstallServerRequest { server: id.clone(), ..Default::default() };
        self.attempt("reinstalls", operators.reinstall_server(self.request(request))).await?;
        let request = UpdateServerRequest { server: id.clone(), protected: Some(true), ..Default::default() };
        self.attempt("protects", operators.update_server(self.request(request))).await?;

        let forge = self.site.controller.forge.clone();
        let machine_id = Some((&self.site.hosts[self.victim.at].id).into());
        let request = InstancePowerRequest { machine_id, ..Default::default() };
        self.attempt("restarts the host of", forge.invoke_instance_power(self.request(request))).await?;
        let request = InstanceReleaseRequest { id: Some(InstanceId { value: id }), ..Default::default() };
        self.attempt("releases", forge.release_instance(self.request(request))).await
    }

    async fn try_vpc(&mut self) -> Result<()> {
        let operators = self.site.controller.operators.clone();
        let request = as_tenant(&self.victim.tenant, VpcRef { vpc: self.victim.vpc.clone() });
        let found = self.site.watch(operators.get_vpc(request)).await.context("reading a VPC")?.into_inner();
        let prefixes = Vec::from_iter(found.prefixes.first().map(|first| first.prefix.clone()));
        for vpc in [found.id, format!("{}@{}", self.victim.vpc, self.victim.tenant)] {
            self.attempt("reads the VPC of", operators.get_vpc(self.request(VpcRef { vpc: vpc.clone() }))).await?;
            let request = CreateServersRequest { name: "intruder".into(), vpc: vpc.clone(), ..Default::default() };
            self.attempt("rents a host in the VPC of", operators.create_servers(self.request(request))).await?;
            let request = PeerVpcsRequest { vpc: FIRST_VPC.into(), peer: vpc.clone(), end: false };
            self.attempt("peers with the VPC of", operators.peer_vpcs(self.request(request))).await?;
            let nameservers = vec!["198.51.100.66".to_owned()];
            let request = UpdateVpcRequest { vpc: vpc.clone(), nameservers, ..Default::default() };
            self.attempt("sets the name server of", operators.update_vpc(self.request(request))).await?;
            let request = AttachSecurityGroupRequest { vpc, group: String::new() };
            self.attempt("opens the VPC of", operators.attach_security_group(self.request(request))).await?;
        }
        let request = CreateVpcRequest { name: "intruder".into(), prefixes: prefixes.clone(), ..Default::default() };
        self.attempt("creates a VPC with the prefix of", operators.create_vpc(self.request(request))).await?;
        let request = UpdateVpcRequest { vpc: FIRST_VPC.into(), add_prefixes: prefixes.clone(), ..Default::default() };
        self.attempt("adds the prefix of", operators.update_vpc(self.request(request))).await?;
        let request = CreateSegmentRequest { vpc: FIRST_VPC.into(), name: "intruder".into(), prefixes };
        self.attempt("creates a segment with the prefix of", operators.create_segment(self.request(request))).await
    }

    async fn try_belongings(&mut self) -> Result<()> {
        let operators = self.site.controller.operators.clone();
        let own = self.site.world.tenants.servers.iter().find(|server| server.tenant == self.tenant).cloned();
        if let Some(group) = self.victim.group.clone() {
            let name = format!("{group}@{}", self.victim.tenant);
            let request = SecurityGroupRef { name: name.clone() };
            self.attempt("reads the group of", operators.get_security_group(self.request(request))).await?;
            let request =
                UpdateSecurityGroupRequest { name: name.clone(), stateful_egress: Some(true), ..Default::default() };
            self.attempt("edits the group of", operators.update_security_group(self.request(request))).await?;
            let request = DeleteSecurityGroupRequest { name, when_unused: true };
            self.attempt("deletes the group of", operators.delete_security_group(self.request(request))).await?;
        }
        for name in self.shown.public_addresses.clone() {
            let request = PublicAddressRef { name: name.clone(), ..Default::default() };
            self.attempt("detaches an address of", operators.detach_public_address(self.request(request))).await?;
            let server = own.as_ref().map(|own| own.id.clone()).unwrap_or_default();
            let request = AttachPublicAddressRequest { name, server, ..Default::default() };
            self.attempt("takes an address of", operators.attach_public_address(self.request(request))).await?;
        }
        let request =
            AttachPublicAddressRequest { name: "www".into(), server: self.victim.id.clone(), ..Default::default() };
        self.attempt("attaches an address to", operators.attach_public_address(self.request(request))).await?;
        let tokens = self.site.world.tenants.tokens.get(&self.victim.tenant);
        if let Some(token) = tokens.and_then(|tokens| tokens.last()) {
            let request = ApiTokenRef { name: format!("{}@{}", token.name, self.victim.tenant), force: true };
            self.attempt("revokes a token of the tenant of", operators.revoke_api_token(self.request(request))).await?;
        }
        Ok(())
    }

    async fn read_lists(&self) -> Result<()> {
        let operators = &self.site.controller.operators;
        let vpcs = self.site.watch(operators.list_vpcs(self.request(ListVpcsRequest::default()))).await?;
        let groups = operators.list_security_groups(self.request(ListSecurityGroupsRequest::default()));
        let groups = self.site.watch(groups).await?;
        let usage = self.site.watch(operators.list_usage(self.request(ListUsageRequest::default()))).await?;
        let mut owners = Vec::new();
        owners.extend(vpcs.into_inner().vpcs.into_iter().map(|vpc| ("a VPC", vpc.tenant_organization_id)));
        owners.extend(groups.into_inner().groups.into_iter().map(|group| ("a group", group.tenant_organization_id)));
        owners.extend(usage.into_inner().records.into_iter().map(|record| ("a bill", record.tenant)));
        for (what, owner) in owners.into_iter().filter(|(_, owner)| owner != self.tenant) {
            let text = format!("{} is shown {what} of {owner}", self.tenant);
            self.site.violation(Check::Isolation, &text, &text);
        }
        Ok(())
    }
}
