//! What the fabric's events do to the world.

use std::collections::btree_map::Entry;

use anyhow::{Context as _, Result};

use super::partitions;
use crate::{
    site::Site,
    world::fabric::{Condition, FabricAgent, Port, Role},
    year::events::fabric::FabricEvent,
};

pub(in crate::year) async fn happen(site: &mut Site, event: &FabricEvent) -> Result<()> {
    match *event {
        FabricEvent::CreatePartition { ref tenant, ref name } => return partitions::create(site, tenant, name).await,
        FabricEvent::DeletePartition { ref tenant, ref name } => return partitions::delete(site, tenant, name).await,
        FabricEvent::LinkDown { host, slot } => change(site, host, slot, |port| port.is_cable_loose = true)?,
        FabricEvent::LinkUp { host, slot } => change(site, host, slot, |port| port.is_cable_loose = false)?,
        FabricEvent::AdapterDies { host, slot } => change(site, host, slot, |port| port.condition = Condition::Dead)?,
        FabricEvent::AdapterVanishes { host, slot } => {
            change(site, host, slot, |port| port.condition = Condition::Vanished)?;
        }
        FabricEvent::ReplaceAdapter { host, slot } => {
            let index = index_of(site, host, slot)?;
            site.world.fabric.subnet.replace_adapter(index);
            restart_host(site, host)?;
        }
        FabricEvent::SwapAdapters { host, other, slot } => {
            let indices = [index_of(site, host, slot)?, index_of(site, other, slot)?];
            site.world.fabric.subnet.swap_adapters(indices)?;
            restart_host(site, host)?;
            restart_host(site, other)?;
        }
        FabricEvent::SwapCables { host, other, slot } => {
            let indices = [index_of(site, host, slot)?, index_of(site, other, slot)?];
            site.world.fabric.subnet.swap_cables(indices)?;
        }
        FabricEvent::RestartHost { host } => restart_host(site, host)?,
        FabricEvent::AddStandby { agent } => {
            site.world.fabric.agents.remove(&Role::Standby);
            site.world.fabric.subnet.install(Role::Standby, site.storage.dir())?;
            if agent {
                start_agent(site, Role::Standby)?;
            }
        }
        FabricEvent::RemoveStandby => {
            site.world.fabric.agents.remove(&Role::Standby);
            site.world.fabric.subnet.managers.remove(&Role::Standby);
        }
        FabricEvent::StopMaster => set_master_running(site, false),
        FabricEvent::StartMaster => set_master_running(site, true),
        FabricEvent::StopAgent => {
            site.world.fabric.agents.remove(&Role::Master);
        }
        FabricEvent::StartAgent => start_agent(site, Role::Master)?,
    }
    site.world.fabric.subnet.sweep()
}

fn index_of(site: &Site, host: usize, slot: usize) -> Result<usize> {
    let index = site.world.fabric.subnet.ports.iter().position(|port| port.at + 1 == host && port.slot == slot);
    index.with_context(|| format!("there is no host {host} with an InfiniBand slot {slot}"))
}

fn change(site: &mut Site, host: usize, slot: usize, edit: impl FnOnce(&mut Port)) -> Result<()> {
    let index = index_of(site, host, slot)?;
    edit(&mut site.world.fabric.subnet.ports[index]);
    show_adapters(site, host - 1);
    Ok(())
}

/// Puts the adapters into the machine from which the host's next image takes its inventory.
pub(super) fn show_adapters(site: &mut Site, at: usize) {
    let host = &mut site.hosts[at];
    host.machine = host.machine.with_infiniband(&site.world.fabric.subnet.adapters_of(at));
}

/// Restarts the host of this number with the adapters that it has now. One that is off stays so.
fn restart_host(site: &mut Site, host: usize) -> Result<()> {
    let at = (0..site.hosts.len()).find(|at| at + 1 == host).with_context(|| format!("there is no host {host}"))?;
    show_adapters(site, at);
    site.machines.with(&site.hosts[at].bmc, |machine| {
        if machine.on {
            machine.restart_itself();
        }
    });
    Ok(())
}

fn set_master_running(site: &mut Site, is_running: bool) {
    if let Some(master) = site.world.fabric.subnet.managers.get_mut(&Role::Master) {
        master.is_running = is_running;
    }
}

/// Starts the agent beside an installed subnet manager, unless it runs.
pub(super) fn start_agent(site: &mut Site, role: Role) -> Result<()> {
    let fabric = &mut site.world.fabric;
    if let Entry::Vacant(place) = fabric.agents.entry(role) {
        place.insert(FabricAgent::start(&fabric.subnet, role)?);
    }
    Ok(())
}
