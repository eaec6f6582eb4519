//! Turns each event into the calls of a tenant or an operator.

use anyhow::{Result, ensure};
use proto::tenants::{CreateServersRequest, UpdateServerRequest};

use super::{
    belongings, networks, operator, overreach, public_addresses, reservations, servers, tokens, trespasses, vpc_changes,
};
use crate::{logs::SECRET, site::Site, year::events::tenants::TenantEvent};

fn index_of(site: &Site, host: usize) -> Result<usize> {
    ensure!((1..=site.hosts.len()).contains(&host), "there is no host-{host}");
    Ok(host - 1)
}

pub(in crate::year) async fn happen(site: &mut Site, event: &TenantEvent) -> Result<()> {
    match event {
        TenantEvent::CreateVpc { tenant, name, routed } => networks::create_vpc(site, tenant, name, *routed).await?,
        TenantEvent::SetNameserver { tenant, vpc, address } => {
            vpc_changes::set_nameserver(site, tenant, vpc, address).await?
        }
        TenantEvent::GrowVpc { tenant, vpc, part } => vpc_changes::grow(site, tenant, vpc, *part).await?,
        TenantEvent::DeleteVpc { tenant, name } => networks::delete_vpc(site, tenant, name).await?,
        TenantEvent::PutGroup { tenant, name, stateful, rules } => {
            networks::put_group(site, tenant, name, *stateful, rules).await?;
        }
        TenantEvent::ChangeRule { tenant, name, place, rule } => {
            networks::change_rule(site, tenant, name, *place, rule.as_ref()).await?;
        }
        TenantEvent::DeleteGroup { tenant, name } => networks::delete_group(site, tenant, name).await?,
        TenantEvent::SetVpcGroup { tenant, vpc, group } => {
            networks::set_vpc_group(site, tenant, vpc, group.as_deref()).await?
        }
        TenantEvent::Peer { tenant, vpc, peer, end } => networks::peer(site, tenant, vpc, peer, *end).await?,
        TenantEvent::Trespass { tenant, host } => trespasses::try_all(site, tenant, index_of(site, *host)?).await?,
        TenantEvent::Overreach { host } => overreach::try_all(site, index_of(site, *host)?).await?,
        TenantEvent::CreateServer { tenant, name, count, vpc, partition, group, image, host } => {
            let request = CreateServersRequest {
                name: name.clone(),
                count: Some(*count),
                vpc: vpc.clone(),
                partition: partition.clone().unwrap_or_default(),
                security_group: group.clone().unwrap_or_default(),
                image: if *image { operator::IMAGE.to_owned() } else { String::new() },
                user_data: SECRET.to_owned(),
                ..Default::default()
            };
            match host {
                Some(host) => servers::create_on(site, index_of(site, *host)?, tenant, request).await?,
                None => servers::create(site, tenant, request).await?,
            }
        }
        TenantEvent::Grow { tenant, name, count } => {
            if let Some(server) = site.world.tenants.named(tenant, name).first() {
                servers::grow(site, server, *count).await?;
            }
        }
        TenantEvent::SlipWhileProtected { tenant, name } => {
            for server in site.world.tenants.named(tenant, name) {
                servers::slip_while_protected(site, &server).await?;
            }
        }
        TenantEvent::GiveBack { tenant, name, broken } => {
            for server in site.world.tenants.named(tenant, name) {
                servers::give_back(site, &server, *broken).await?;
            }
        }
        TenantEvent::Vacate { host } => {
            if let Some(server) = site.world.tenants.on_host(index_of(site, *host)?).cloned() {
                servers::give_back(site, &server, false).await?;
            }
        }
        TenantEvent::Stop { tenant, name, graceful } => {
            for server in site.world.tenants.named(tenant, name) {
                servers::stop(site, &server, *graceful).await?;
            }
        }
        TenantEvent::ShutDown { tenant, name } => {
            for server in site.world.tenants.named(tenant, name) {
                servers::shut_down(site, &server);
            }
        }
        TenantEvent::Start { tenant, name } => {
            for server in site.world.tenants.named(tenant, name) {
                servers::start(site, &server).await?;
            }
        }
        TenantEvent::Restart { tenant, name, as_in_nico } => {
            for server in site.world.tenants.named(tenant, name) {
                servers::restart(site, &server, *as_in_nico).await?;
            }
        }
        TenantEvent::Reinstall { tenant, name } => {
            for server in site.world.tenants.named(tenant, name) {
                servers::reinstall(site, &server).await?;
            }
        }
        TenantEvent::SetPartition { tenant, name, partition } => {
            for server in site.world.tenants.named(tenant, name) {
                let partition = Some(partition.clone().unwrap_or_default());
                servers::update(site, &server, UpdateServerRequest { partition, ..Default::default() }).await?;
            }
        }
        TenantEvent::SetGroup { tenant, name, group } => {
            for server in site.world.tenants.named(tenant, name) {
                let security_group = Some(group.clone().unwrap_or_default());
                servers::update(site, &server, UpdateServerRequest { security_group, ..Default::default() }).await?;
            }
        }
        TenantEvent::AttachAddress { tenant, name, server } => {
            public_addresses::attach(site, tenant, name, server).await?
        }
        TenantEvent::DeleteAddress { tenant, name } => public_addresses::delete(site, tenant, name).await?,
        TenantEvent::Label { tenant, name, job } => {
            for server in site.world.tenants.named(tenant, name) {
                belongings::label(site, &server, job).await?;
            }
        }
        TenantEvent::ReuseNames { tenant, name } => {
            for server in site.world.tenants.named(tenant, name) {
                belongings::reuse_names(site, &server).await?;
            }
        }
        TenantEvent::RenewToken { tenant } => tokens::renew(site, tenant).await?,
        TenantEvent::RevokeToken { tenant, generations } => tokens::revoke(site, tenant, *generations).await?,
        TenantEvent::Reserve { tenant, count, rack_of } => {
            let at = rack_of.map(|host| index_of(site, host)).transpose()?;
            reservations::reserve(site, tenant, *count, at).await?;
        }
        TenantEvent::EndReservation { tenant } => reservations::end(site, tenant).await?,
        TenantEvent::Quarantine { host } => operator::quarantine(site, index_of(site, *host)?).await?,
        TenantEvent::EndQuarantine { host } => operator::end_quarantine(site, index_of(site, *host)?).await?,
    }
    Ok(())
}
