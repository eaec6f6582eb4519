//! What runs on hosts: the discovery image, which works for the controller, or the tenant's system.

use std::time::Duration;

use anyhow::{Result, ensure};
use proto::{
    common::MachineId,
    forge::{
        ForgeAgentControlRequest, MachineCleanupInfo, MachineDiscoveryCompletedRequest, MachineRebootCompletedRequest,
        forge_agent_control_response::Action, forge_server::Forge as _, machine_cleanup_info::CleanupResult,
    },
};
use tonic::Request;

use crate::{machines::System, site::Site};

impl Site {
    /// A host has booted, or its discovery image asks for work.
    pub(crate) async fn host_looks(&mut self, at: usize) -> Result<()> {
        let name = self.hosts[at].name.clone();
        self.hosts[at].next_look = self.clock.elapsed() + Duration::from_secs(self.rng.u64(40..90));
        if self.controller.database.is_killed() {
            return Ok(());
        }
        self.suppress_dhcp(at).await?;
        let on = self.machines.with(&self.hosts[at].bmc, |machine| machine.on);
        if !on || !self.busy.insert(name.clone()) {
            return Ok(());
        }
        self.late_cleanup(at).await?;
        let looked = match self.hosts[at].system {
            System::None => self.boot(at).await,
            _ => self.run_system(at).await,
        };
        self.busy.remove(&name);
        looked
    }

    /// A turn of the system that a host has booted.
    pub(crate) async fn run_system(&mut self, at: usize) -> Result<()> {
        match self.hosts[at].system {
            System::None => Ok(()),
            System::Discovery => self.discovery_image(at).await,
            System::Relayed => self.relayed_image(at).await,
            System::Tenant => {
                self.hosts[at].next_look += Duration::from_secs(3_600);
                Ok(())
            }
        }
    }

    /// The report of an earlier cleaning arrives. The protocol cannot tell it from a new one once the image has the next
    /// order, so it comes before that.
    async fn late_cleanup(&mut self, at: usize) -> Result<()> {
        self.read_truth().await?;
        let host = &mut self.hosts[at];
        let mut orders = self.truth.host(&host.id).into_iter().flat_map(|record| &record.work);
        if !orders.any(|order| order.line.name == "scout.clean" && order.lease.is_none()) || !host.late_cleanup {
            return Ok(());
        }
        host.late_cleanup = false;
        let (what, forge) = (format!("an old report that {} is cleaned", host.name), self.controller.forge.clone());
        let clean = MachineCleanupInfo { machine_id: Some((&host.id).into()), ..Default::default() };
        self.request(&what, async move { forge.cleanup_machine_completed(Request::new(clean)).await }).await
    }

    async fn discovery_image(&mut self, at: usize) -> Result<()> {
        let (boots, name) = (self.hosts[at].boots, self.hosts[at].name.clone());
        let id = MachineId::from(&self.hosts[at].id);
        let machine_id = || Some(id.clone());
        if !self.hosts[at].announced {
            let up = MachineRebootCompletedRequest { machine_id: machine_id() };
            let forge = self.controller.forge.clone();
            let answer = self.call(async move { forge.reboot_completed(Request::new(up)).await }).await?;
            self.hosts[at].announced = answer.is_ok();
            let Ok(_) = answer else { return Ok(()) };
        }
        let (forge, asks) = (self.controller.forge.clone(), ForgeAgentControlRequest { machine_id: machine_id() });
        let answer = self.call(async move { forge.forge_agent_control(Request::new(asks)).await }).await?;
        let Ok(answer) = answer else { return Ok(()) };
        let forge = self.controller.forge.clone();
        match answer.into_inner().action {
            // Restarted meanwhile: that image is gone.
            _ if !self.is_same_boot(at, boots) => {}
            Some(Action::Discovery(_)) => {
                if self.has_boot_service {
                    let (forge, inventory) = (forge.clone(), simulator::inventory_report(&id, "", &self.specs[at].mac));
                    if self.call(async move { forge.discover_machine(Request::new(inventory)).await }).await?.is_err() {
                        return Ok(());
                    }
                }
                let found = MachineDiscoveryCompletedRequest { machine_id: machine_id() };
                let done = self.call(async move { forge.discovery_completed(Request::new(found)).await }).await?;
                self.say(&format!("{name} reports its inventory"), &format!("{:?}", done.map(drop)));
            }
            Some(Action::Reset(_)) => {
                let clean = self.wipe(at, &id).await?;
                let what = format!(
                    "{name} is cleaned: {}",
                    if self.hosts[at].disk.is_none() { "no data is left" } else { "in vain" }
                );
                let done = self.call(async move { forge.cleanup_machine_completed(Request::new(clean)).await }).await?;
                self.say(&what, &format!("{:?}", done.map(drop)));
            }
            _ => {}
        }
        Ok(())
    }

    /// Wipes a host's disks, or fails to. It never hits a tenant, nor a host that was taken over and has had none.
    async fn wipe(&mut self, at: usize, id: &MachineId) -> Result<MachineCleanupInfo> {
        self.read_truth().await?;
        let host = &self.hosts[at];
        let has_tenant = self.truth.host(&host.id).is_some_and(|record| record.instance.is_some());
        ensure!(!has_tenant, "{} is wiped while it has a tenant", host.name);
        ensure!(host.is_new || host.rented.is_some(), "{} was taken over, and is wiped", host.name);
        let wipe = self.has_boot_service.then(|| simulator::wipe_report(id));
        let mut report = MachineCleanupInfo { machine_id: Some(id.clone()), wipe, ..Default::default() };
        if !self.fails(15) {
            (self.hosts[at].disk, self.hosts[at].installed) = (None, None);
            self.hosts[at].late_cleanup = self.fails(80);
            self.count("hosts wiped");
        } else if let Some(wipe) = &mut report.wipe {
            // The image overlooks a disk, and reports success.
            wipe.disks.pop();
        } else {
            report.set_result(CleanupResult::Error);
        }
        Ok(report)
    }
}
