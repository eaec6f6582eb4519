//! What runs on hosts: the site's image, whose steps are those of `host-agent` on a fake machine, or the tenant's system.

use std::time::Duration;

use anyhow::{Result, bail};
use host_agent::{
    Answer, Call,
    simulated::{Fault, Image, Request},
};
use proto::{
    forge::{MachineCleanupInfo, forge_client::ForgeClient, forge_server::ForgeServer},
    site::{ListWipesRequest, site_server::Site as _},
};
use types::installer::Report;

use crate::{bmc::Machine, machines::System, site::Site, violation::Check};

impl Site {
    /// A host has booted, or its discovery image asks for work.
    pub(crate) async fn host_looks(&mut self, at: usize) -> Result<()> {
        let name = self.hosts[at].name.clone();
        self.hosts[at].is_starting = false;
        self.hosts[at].next_look = self.clock.elapsed() + Duration::from_secs(self.rng.u64(40..90));
        if self.controller.database.is_killed() {
            return Ok(());
        }
        self.suppress_dhcp(at).await?;
        let on = self.machines.with(&self.hosts[at].bmc, |machine| machine.on);
        if !on || self.waits_for_link(at) || !self.busy.insert(name.clone()) {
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

    /// In a year, the site's image neither boots nor reports while the host's port is down, as in a quarantine. A
    /// tenant's system still boots from its disk.
    fn waits_for_link(&self, at: usize) -> bool {
        let planes = self.dpus.iter().filter(|dpu| dpu.host == at).flat_map(|dpu| dpu.hbn.planes());
        if !self.is_year() || !planes.flat_map(|plane| &plane.ports).any(|port| port.is_down) {
            return false;
        }
        let rentals = self.careless.iter().flat_map(|careless| &careless.rentals);
        let mut present = rentals.filter(|(_, rental)| rental.host == at && !rental.is_given_up);
        !present.any(|(id, rental)| !rental.has_image || self.hosts[at].installed.as_ref() == Some(id))
    }

    /// A turn of the system that a host has booted.
    pub(crate) async fn run_system(&mut self, at: usize) -> Result<()> {
        match self.hosts[at].system {
            System::None => Ok(()),
            System::Discovery | System::Relayed => self.run_image(at).await,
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
        let what = format!("an old report that {} is cleaned", host.name);
        let (id, forge) = (host.id.clone(), ForgeClient::new(ForgeServer::new(self.controller.forge.clone())));
        let clean =
            Call::Cleaned(Box::new(MachineCleanupInfo { machine_id: Some((&id).into()), ..Default::default() }));
        self.request(&what, async move { clean.send(forge, &id).await.map(tonic::Response::new) }).await
    }

    /// Carries out the image's requests until it pauses. A restart of the host ends it between any two.
    async fn run_image(&mut self, at: usize) -> Result<()> {
        if self.hosts[at].system == System::Discovery && !self.enrol_image(at).await? {
            return Ok(());
        }
        let host = &mut self.hosts[at];
        let (boots, system) = (host.boots, host.system);
        let mut image = match host.image.take() {
            Some(image) => image,
            None if system == System::Relayed => Image::installer(&host.machine)?,
            None => Image::discovery(&host.machine, host.id.clone(), self.has_boot_service)?,
        };
        let mut next = None;
        while self.is_same_boot(at, boots) && self.hosts[at].system == system {
            let lasting_fault =
                (system == System::Discovery && self.world.disks.is_small(at)).then_some(Fault::SmallDrive);
            match next.take().unwrap_or_else(|| self.hosts[at].go_on_with(lasting_fault, &mut image)) {
                Request::Controller(call, answer) => answer.send(self.image_calls(at, call).await?)?,
                Request::Attest(request, answer) => answer.send(self.attest(at, request).await?)?,
                Request::Relayed(report, answer) => {
                    answer.send(self.image_asks_dpu(at, report.as_ref(), image.last_reported()).await?)?;
                    // A step of an installation can take its time.
                    if matches!(report, Some(Report::Progress { .. })) && self.chance(15) {
                        break;
                    }
                }
                Request::Wipe => next = Some(self.wipe(at, &mut image).await?),
                Request::Install(step) => next = Some(self.install(at, step, &mut image).await?),
                Request::Pause => break,
                Request::Restart => self.machines.with(&self.hosts[at].bmc, Machine::restart_itself),
                other => bail!("the simulation does not know {other:?}"),
            }
        }
        self.hosts[at].image = Some(image);
        Ok(())
    }

    async fn image_calls(&mut self, at: usize, call: Call) -> Result<Answer> {
        let host = &self.hosts[at];
        let has_failed_to_clean = matches!(call, Call::Cleaned(_)) && !host.machine.is_blank();
        let what = match call {
            Call::Discovered => Some("reports its inventory"),
            Call::Cleaned(_) if has_failed_to_clean => Some("is cleaned: in vain"),
            Call::Cleaned(_) => Some("is cleaned: no data is left"),
            _ => None,
        };
        let (id, forge) = (host.id.clone(), ForgeClient::new(ForgeServer::new(self.controller.forge.clone())));
        let answer = self.call(call.send(forge, &id)).await?;
        if let Some(what) = what {
            let detail = answer.as_ref().err().map_or("", tonic::Status::message);
            self.say(&format!("{} {what}", self.hosts[at].name), detail);
        }
        if has_failed_to_clean && answer.is_ok() && self.is_year() {
            self.judge_wipe_records(at).await;
        }
        Ok(answer)
    }

    /// The records of a cleaning that has left data name a disk that is not wiped.
    async fn judge_wipe_records(&self, at: usize) {
        let name = &self.hosts[at].name;
        let request = tonic::Request::new(ListWipesRequest { host: name.clone(), ..Default::default() });
        let Ok(listed) = self.watch(self.controller.operators.list_wipes(request)).await else { return };
        let wipes = listed.into_inner().wipes;
        let Some(newest) = wipes.first() else { return };
        if wipes.iter().filter(|wipe| wipe.at == newest.at).all(|wipe| wipe.result == "wiped") {
            self.violation_on(at, Check::Wipe, &format!("all disks of {name} are recorded as wiped, but data is left"));
        }
    }

    /// Lets the image wipe, and looks at the drives.
    async fn wipe(&mut self, at: usize, image: &mut Image) -> Result<Request> {
        self.read_truth().await?;
        let host = &self.hosts[at];
        self.judge_wipe(at);
        self.judge_archive(at);
        host.machine.fill()?;
        // Only a site that knows the disks can notice that one is overlooked.
        let overlooked = if self.has_boot_service { Fault::HiddenDrive } else { Fault::BrokenDrive };
        let fault = [overlooked, overlooked, Fault::BrokenDrive, Fault::LyingDrive][self.rng.usize(..4)];
        let fault = self.fails(20).then_some(fault).or(self.world.disks.fault_of(at));
        let next = self.hosts[at].go_on_with(fault, image);
        if self.hosts[at].machine.is_blank() {
            (self.hosts[at].disk, self.hosts[at].installed) = (None, None);
            self.hosts[at].late_cleanup = self.fails(80);
            self.hosts[at].former_system = None;
            self.count("hosts wiped");
        } else {
            self.count("wipes that failed");
        }
        Ok(next)
    }
}
