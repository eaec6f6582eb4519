//! The site's image on a tenant's network: it installs the tenant's disk image or reports its boot, through the DPU.

use anyhow::{Result, ensure};
use host_agent::simulated::{self, Fault, Image};
use proto::{
    common::InstanceId,
    forge::{
        InstancePhoneHomeLastContactRequest, RelayedBootRequest, forge_server::Forge as _,
        relayed_boot_request::Resource,
    },
};
use tonic::{Request, Status};
use types::installer::{Report, Step};

use crate::site::Site;

impl Site {
    /// The image sends a report, or without one asks for its task.
    pub(crate) async fn image_asks_dpu(
        &mut self,
        at: usize,
        report: Option<&Report>,
        json: Vec<u8>,
    ) -> Result<Result<String, Status>> {
        let Some(report) = report else {
            let instance = self.primary_config(at).and_then(|(_, config)| config.instance_id.clone());
            self.hosts[at].works_for = instance.unwrap_or_default().value;
            return self.relay(at, Resource::Task, Vec::new()).await;
        };
        let answer = self.relay(at, Resource::Report, json).await?;
        let what = match report {
            Report::Booted => "its boot",
            Report::Progress { .. } => return Ok(answer),
            Report::Installed { .. } => "its installation",
            Report::Failed { .. } => "a failed installation",
        };
        self.say(&format!("{} reports {what}", self.hosts[at].name), if answer.is_ok() { "" } else { "in vain" });
        Ok(answer)
    }

    /// Lets the image do a step of an installation. An installer runs once: never over a system that the tenant has used.
    pub(crate) async fn install(&mut self, at: usize, step: Step, image: &mut Image) -> Result<simulated::Request> {
        self.read_truth().await?;
        let fault = match step {
            Step::Downloading => self.fails(4).then_some(Fault::CorruptDownload),
            // A wrong checksum makes the installer download again.
            Step::Verifying => self.hosts[at].download_fault,
            Step::Writing | Step::Configuring => self.fails(6).then_some(Fault::BrokenDrive),
        };
        let of_world = self.world.disks.fault_of(at).filter(|fault| match step {
            Step::Downloading | Step::Verifying => *fault == Fault::CorruptDownload,
            Step::Writing | Step::Configuring => *fault == Fault::BrokenDrive,
        });
        if of_world.is_some() {
            self.world.disks.spoiled.insert(self.hosts[at].works_for.clone());
        }
        let fault = fault.or(of_world);
        if step == Step::Downloading {
            self.hosts[at].download_fault = fault;
        }
        if step == Step::Writing {
            self.judge_installation(at);
        }
        let host = &mut self.hosts[at];
        let instance = host.works_for.clone();
        ensure!(host.has_run.as_ref() != Some(&instance), "{} is installed again over its tenant's system", host.name);
        if step == Step::Writing {
            (host.disk, host.installed) = (self.tenants.get(&instance).cloned(), None);
            host.former_system = None;
            host.machine.fill()?;
        }
        let next = host.go_on_with(fault, image);
        if matches!(next, simulated::Request::Relayed(Some(Report::Installed { .. }), _)) {
            ensure!(host.machine.has_image(), "{} reports an installation that is on no drive", host.name);
            host.installed = Some(instance);
            self.count("images installed");
        }
        Ok(next)
    }

    /// The answer to a request that the host's primary DPU relays.
    pub(crate) async fn relay(
        &mut self,
        at: usize,
        resource: Resource,
        content: Vec<u8>,
    ) -> Result<Result<String, Status>> {
        let Some((dpu, config)) =
            self.primary_config(at).filter(|(dpu, config)| self.relays(*dpu) && !config.use_admin_network)
        else {
            return Ok(Err(Status::unavailable("no DPU relays it")));
        };
        let request = RelayedBootRequest {
            dpu_machine_id: Some((&self.dpus[dpu].id).into()),
            instance_id: config.instance_id.clone(),
            resource: resource.into(),
            content,
        };
        let forge = self.controller.forge.clone();
        match self.call(async move { forge.relay_boot_request(Request::new(request)).await }).await? {
            Ok(answer) => Ok(Ok(answer.into_inner().content)),
            Err(status) => {
                self.refused(&format!("a boot request of {}", self.hosts[at].name), &status).map(|()| Err(status))
            }
        }
    }

    /// Whether a DPU's agent relays boot requests. In a search, those of the first host are too old for that.
    pub(crate) fn relays(&self, dpu: usize) -> bool {
        self.has_boot_service && (self.is_year() || self.dpus[dpu].host != 0)
    }

    /// An installed system is up.
    pub(crate) async fn phone_home(&mut self, instance: InstanceId) -> Result<()> {
        let request = InstancePhoneHomeLastContactRequest { instance_id: Some(instance) };
        let forge = self.controller.forge.clone();
        let call = async move { forge.update_instance_phone_home_last_contact(Request::new(request)).await };
        self.request("a tenant's system calls home", call).await
    }
}
