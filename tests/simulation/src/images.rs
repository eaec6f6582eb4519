//! What boots on hosts: the discovery image, which works for the controller, or the tenant's system.

use std::time::Duration;

use anyhow::Result;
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
            System::Discovery => self.discovery_image(at).await,
            System::Tenant => {
                self.hosts[at].next_look += Duration::from_secs(3_600);
                Ok(())
            }
        };
        self.busy.remove(&name);
        looked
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

    /// The site's boot service lets a host boot what its state asks for.
    async fn boot(&mut self, at: usize) -> Result<()> {
        self.read_truth().await?;
        let id = &self.hosts[at].id;
        let Some(record) = self.truth.host(id) else { return Ok(()) };
        let tenants = ["Assigned/Ready", "Assigned/WaitingForRebootToReady"].contains(&record.life.state.as_str());
        let tenant = record.instance.as_ref().filter(|_| tenants).map(|instance| instance.tenant.clone());
        let name = self.hosts[at].name.clone();
        let Some(tenant) = tenant else {
            self.hosts[at].system = System::Discovery;
            self.say(&format!("{name} boots the discovery image"), "");
            return self.discovery_image(at).await;
        };
        self.hosts[at].disk = Some(tenant.clone());
        self.hosts[at].system = System::Tenant;
        self.say(&format!("{name} boots for {tenant}"), "");
        Ok(())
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
            _ if self.hosts[at].boots != self.machines.with(&self.hosts[at].bmc, |machine| machine.boots) => {}
            _ if self.hosts[at].boots != boots => {}
            Some(Action::Discovery(_)) => {
                let found = MachineDiscoveryCompletedRequest { machine_id: machine_id() };
                let done = self.call(async move { forge.discovery_completed(Request::new(found)).await }).await?;
                self.say(&format!("{name} reports its inventory"), &format!("{:?}", done.map(drop)));
            }
            Some(Action::Reset(_)) => {
                let mut clean = MachineCleanupInfo { machine_id: machine_id(), ..Default::default() };
                if self.fails(15) {
                    clean.set_result(CleanupResult::Error);
                } else {
                    self.hosts[at].disk = None;
                    self.hosts[at].late_cleanup = self.fails(80);
                }
                let what = format!("{name} is cleaned: {:?}", clean.result());
                let done = self.call(async move { forge.cleanup_machine_completed(Request::new(clean)).await }).await?;
                self.say(&what, &format!("{:?}", done.map(drop)));
            }
            _ => {}
        }
        Ok(())
    }
}
