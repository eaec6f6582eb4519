//! Tenants change VPCs that have servers, and the judge looks for new name servers in the DPUs' files.

use std::fs;

use anyhow::{Context as _, Result};
use ipnet::IpNet;
use proto::site::{UpdateVpcRequest, site_server::Site as _};

use super::{
    calls::{as_tenant, ask},
    operator::BLOCKS,
    ready::{NOTICE_GRACE, circumstances},
};
use crate::{site::Site, tenants::TENANTS, violation::Check};

/// Such a prefix is soon full, so that servers spread over several.
const SMALL_PREFIX_LENGTH: u8 = 30;

pub(super) async fn grow(site: &mut Site, tenant: &str, vpc: &str, part: usize) -> Result<()> {
    let (_, block) = TENANTS.into_iter().zip(BLOCKS).find(|(name, _)| *name == tenant).context("an unknown tenant")?;
    let parts: Vec<IpNet> = block.parse::<IpNet>()?.subnets(SMALL_PREFIX_LENGTH)?.collect();
    let prefix = parts.iter().rev().nth(part).context("the block has no such part")?;
    let request = UpdateVpcRequest { vpc: vpc.into(), add_prefixes: vec![prefix.to_string()], ..Default::default() };
    let operators = site.controller.operators.clone();
    let call = operators.update_vpc(as_tenant(tenant, request));
    ask(site, &format!("{tenant} adds {prefix} to VPC {vpc}"), call).await.map(drop)
}

pub(super) async fn set_nameserver(site: &mut Site, tenant: &str, vpc: &str, address: &str) -> Result<()> {
    let request = UpdateVpcRequest {
        vpc: vpc.into(),
        nameservers: vec![address.into()],
        domain: Some(format!("{tenant}.example")),
        ..Default::default()
    };
    let operators = site.controller.operators.clone();
    let call = operators.update_vpc(as_tenant(tenant, request));
    if ask(site, &format!("{tenant} gives VPC {vpc} the name server {address}"), call).await?.is_some() {
        let tenants = &mut site.world.tenants;
        for server in tenants.servers.iter().filter(|server| server.tenant == tenant && server.vpc == vpc) {
            tenants.new_nameservers.insert(server.id.clone(), address.to_owned());
        }
    }
    Ok(())
}

/// A server that is shown as working has been offered its VPC's new name server.
pub(super) fn judge(site: &mut Site) {
    for (id, address) in std::mem::take(&mut site.world.tenants.new_nameservers) {
        let Some(server) = site.world.tenants.servers.iter().find(|server| server.id == id) else { continue };
        let Some(dpu) = site.dpus.iter().find(|dpu| dpu.host == server.at) else { continue };
        if fs::read_to_string(&dpu.hbn.dhcp_file).is_ok_and(|text| text.contains(&address)) {
            site.count("name servers of VPCs offered");
            continue;
        }
        if server.is_said_to_work() {
            let title = server.title();
            let text = format!("{title} is ready without its name server{}", circumstances(site, &[server.at]));
            site.suspect(Check::Ready, &format!("the name server of {title}"), NOTICE_GRACE, text);
        }
        site.world.tenants.new_nameservers.insert(id, address);
    }
}
