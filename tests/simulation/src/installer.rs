//! The site's image on a tenant's network: it installs the tenant's disk image or reports its boot, through the DPU.

use anyhow::{Result, ensure};
use proto::{
    common::InstanceId,
    forge::{
        InstancePhoneHomeLastContactRequest, RelayedBootRequest, forge_server::Forge as _,
        relayed_boot_request::Resource,
    },
};
use tonic::Request;
use types::installer::{FailureCause, Report, Task};

use crate::{bmc::Machine, site::Site};

impl Site {
    /// The image asks for its task, and does it.
    pub(crate) async fn relayed_image(&mut self, at: usize) -> Result<()> {
        let boots = self.hosts[at].boots;
        let instance = self.primary_config(at).and_then(|(_, config)| config.instance_id.clone());
        let (Some(instance), Some(task)) = (instance, self.relay(at, Resource::Task, Vec::new()).await?) else {
            return Ok(());
        };
        if !self.is_same_boot(at, boots) {
            return Ok(());
        }
        let report = match serde_json::from_str(&task)? {
            Task::Wait => return Ok(()),
            Task::Reboot => {
                self.machines.with(&self.hosts[at].bmc, Machine::restart_itself);
                return Ok(());
            }
            Task::ReportBoot => Report::Booted,
            Task::Install(install) => self.install(at, instance.value, install.attempt).await?,
        };
        let answer = self.relay(at, Resource::Report, serde_json::to_vec(&report)?).await?;
        let what = match report {
            Report::Installed { .. } => "its installation",
            Report::Failed { .. } => "a failed installation",
            _ => "its boot",
        };
        self.say(&format!("{} reports {what}", self.hosts[at].name), if answer.is_some() { "" } else { "in vain" });
        Ok(())
    }

    /// An installer runs once: never over a system that the tenant has used.
    async fn install(&mut self, at: usize, instance: String, attempt: u64) -> Result<Report> {
        self.read_truth().await?;
        let (fails, tenant) = (self.fails(15), self.tenants.get(&instance).cloned());
        let host = &mut self.hosts[at];
        ensure!(host.has_run.as_ref() != Some(&instance), "{} is installed again over its tenant's system", host.name);
        host.disk = tenant;
        host.installed = (!fails).then_some(instance);
        if fails {
            return Ok(Report::Failed { attempt, cause: FailureCause::Disk, detail: String::new() });
        }
        self.count("images installed");
        Ok(Report::Installed { attempt })
    }

    /// The answer to a request that the host's primary DPU relays; `None` if it does not, or the request is refused.
    pub(crate) async fn relay(&mut self, at: usize, resource: Resource, content: Vec<u8>) -> Result<Option<String>> {
        let Some((dpu, config)) =
            self.primary_config(at).filter(|(dpu, config)| self.relays(*dpu) && !config.use_admin_network)
        else {
            return Ok(None);
        };
        let request = RelayedBootRequest {
            dpu_machine_id: Some((&self.dpus[dpu].id).into()),
            instance_id: config.instance_id.clone(),
            resource: resource.into(),
            content,
        };
        let forge = self.controller.forge.clone();
        match self.call(async move { forge.relay_boot_request(Request::new(request)).await }).await? {
            Ok(answer) => Ok(Some(answer.into_inner().content)),
            Err(status) => self.refused(&format!("a boot request of {}", self.hosts[at].name), &status).map(|()| None),
        }
    }

    /// Whether a DPU's agent relays boot requests. Those of the first host are too old for that.
    pub(crate) fn relays(&self, dpu: usize) -> bool {
        self.has_boot_service && self.dpus[dpu].host != 0
    }

    /// An installed system is up.
    pub(crate) async fn phone_home(&mut self, instance: InstanceId) -> Result<()> {
        let request = InstancePhoneHomeLastContactRequest { instance_id: Some(instance) };
        let forge = self.controller.forge.clone();
        let call = async move { forge.update_instance_phone_home_last_contact(Request::new(request)).await };
        self.request("a tenant's system calls home", call).await
    }
}
