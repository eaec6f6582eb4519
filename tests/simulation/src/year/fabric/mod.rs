//! InfiniBand in the year: partitions, adapters, cables and subnet managers.

mod effects;
mod judge;
mod kinds;
mod partitions;
mod runbooks;
mod status;

use anyhow::Result;
use async_trait::async_trait;

pub(super) use self::{effects::happen, judge::has_fabric_trouble};
use crate::{
    machines::System,
    site::Site,
    tenants::TENANTS,
    world::fabric::{Role, Subnet},
    year::{
        scene::{Kind, Request, Trouble},
        shown::Shown,
        topic::{Defect, Topic},
    },
};

pub(super) struct Fabric;

#[async_trait(?Send)]
impl Topic for Fabric {
    fn name(&self) -> &'static str {
        "fabric"
    }

    async fn found(&self, site: &mut Site) -> Result<()> {
        let mut subnet = Subnet::cabled(site.hosts.len());
        subnet.install(Role::Master, site.storage.dir())?;
        subnet.sweep()?;
        site.world.fabric.subnet = subnet;
        effects::start_agent(site, Role::Master)?;
        for at in 0..site.hosts.len() {
            effects::show_adapters(site, at);
        }
        for tenant in TENANTS {
            partitions::create(site, tenant, partitions::PERMANENT).await?;
        }
        Ok(())
    }

    fn troubles(&self) -> &'static [Kind<Trouble>] {
        kinds::TROUBLES
    }

    fn requests(&self) -> &'static [Kind<Request>] {
        kinds::REQUESTS
    }

    async fn tick(&self, site: &mut Site) -> Result<()> {
        follow_hosts(site)?;
        let controller = (!site.controller.database.is_killed()).then_some(&site.controller.forge);
        let fabric = &mut site.world.fabric;
        // Either agent can be the last to report.
        let mut agents = Vec::from_iter(fabric.agents.values_mut());
        site.rng.shuffle(&mut agents);
        for agent in agents {
            agent.take_turn(&mut fabric.subnet, controller).await?;
        }
        Ok(())
    }

    async fn judge(&self, site: &mut Site, _shown: &Shown) -> Result<()> {
        judge::isolation(site);
        judge::ready_servers(site);
        judge::withdrawn_keys(site);
        judge::reach(site).await?;
        judge::status(site).await?;
        runbooks::watch_status(site).await
    }

    fn unrest(&self, site: &Site) -> Option<String> {
        site.world.fabric.alerting_since.map(|_| "a subnet manager or its agent does not run".to_owned())
    }

    fn defects(&self, site: &Site, at: usize) -> Vec<Defect> {
        judge::defects(site, at)
    }

    async fn follow_runbook(&self, site: &mut Site, _shown: &Shown, at: usize, alert: &str) -> Result<bool> {
        runbooks::follow(site, at, alert).await
    }
}

/// Gives each adapter the power of its host, and notes which ones a discovery image sees.
fn follow_hosts(site: &mut Site) -> Result<()> {
    let subnet = &mut site.world.fabric.subnet;
    let mut has_changed = false;
    for port in &mut subnet.ports {
        let host = &site.hosts[port.at];
        let is_on = site.machines.with(&host.bmc, |machine| machine.on);
        has_changed |= port.has_power != is_on;
        port.has_power = is_on;
        if host.system == System::Discovery {
            port.discover(host.boots);
        }
    }
    if has_changed { subnet.sweep() } else { Ok(()) }
}
