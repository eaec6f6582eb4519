//! A host with an instance, on a site with the boot service. It calls the controller as its DPU would relay it, and
//! downloads nothing.

use anyhow::{Context as _, Result};
use proto::{
    common::{InstanceId, MachineId},
    forge::{
        InstancePhoneHomeLastContactRequest, InstancesByIdsRequest, RelayedBootRequest, forge_client::ForgeClient,
        instance_operating_system_config::Variant, relayed_boot_request::Resource,
    },
    site::HostDetail,
};
use tonic::transport::Channel;
use types::installer::{FailureCause, Install, Report, Step, Task};

/// An image whose URL has this in it is not found.
const MISSING_IMAGE: &str = "missing";
const IMAGE_BYTES: u64 = 400_000_000;

/// The way from a host through its primary DPU to the controller.
pub(super) struct Relay {
    forge: ForgeClient<Channel>,
    dpu: MachineId,
    instance: InstanceId,
}

/// What the site's image has done since it started.
#[derive(Default)]
pub(super) struct RelayedImage {
    has_reported_boot: bool,
    /// Steps of the installation that it has reported.
    steps: usize,
}

impl Relay {
    /// `None` for a host without an instance, or without a DPU.
    pub(super) fn of(host: &HostDetail, channel: Channel) -> Option<Self> {
        let instance = host.summary.as_ref().map(|summary| summary.instance_id.clone()).filter(|id| !id.is_empty())?;
        let dpu = host.dpus.iter().find(|dpu| dpu.primary)?.machine_id.clone();
        Some(Self {
            forge: ForgeClient::new(channel),
            dpu: MachineId { id: dpu },
            instance: InstanceId { value: instance },
        })
    }

    /// Asks for the host's script, and tells whether that boots the site's image.
    pub(super) async fn boots_image(&mut self) -> Result<bool> {
        Ok(self.call(Resource::Script, Vec::new()).await?.contains("rackgate.metadata="))
    }

    /// The tenant's system has booted. It calls home if it is an image, or the tenant has asked for that.
    pub(super) async fn phone_home(&mut self) -> Result<()> {
        let request = InstancesByIdsRequest { instance_ids: vec![self.instance.clone()] };
        let instance = self.forge.find_instances_by_ids(request).await?.into_inner().instances.pop();
        let os = instance.and_then(|instance| instance.config?.os).unwrap_or_default();
        if os.phone_home_enabled || matches!(os.variant, Some(Variant::Image(_))) {
            let request = InstancePhoneHomeLastContactRequest { instance_id: Some(self.instance.clone()) };
            self.forge.update_instance_phone_home_last_contact(request).await?;
        }
        Ok(())
    }

    async fn report(&mut self, report: &Report) -> Result<()> {
        self.call(Resource::Report, serde_json::to_vec(report)?).await.map(drop)
    }

    async fn call(&mut self, resource: Resource, content: Vec<u8>) -> Result<String> {
        let request = RelayedBootRequest {
            dpu_machine_id: Some(self.dpu.clone()),
            instance_id: Some(self.instance.clone()),
            resource: resource.into(),
            content,
        };
        Ok(self.forge.relay_boot_request(request).await?.into_inner().content)
    }
}

impl RelayedImage {
    /// Asks for its task and does a step of it. Tells whether the host restarts.
    pub(super) async fn work(&mut self, relay: &mut Relay, is_discovery: bool) -> Result<bool> {
        let task = relay.call(Resource::Task, Vec::new()).await?;
        match serde_json::from_str(&task).context("the image's task")? {
            Task::Reboot => return Ok(true),
            Task::ReportBoot => {
                relay.report(&Report::Booted).await?;
                self.has_reported_boot = true;
            }
            Task::Install(install) => {
                relay.report(&self.progress(&install)).await?;
                self.steps += 1;
            }
            // A simulated host can boot before the controller has recorded its restart, and then has to ask again.
            Task::Wait if is_discovery && !self.has_reported_boot => {
                relay.boots_image().await?;
            }
            Task::Wait => {}
        }
        Ok(false)
    }

    fn progress(&self, install: &Install) -> Report {
        let attempt = install.attempt;
        if install.url.contains(MISSING_IMAGE) {
            return Report::Failed { attempt, cause: FailureCause::Download, detail: "HTTP status 404".to_owned() };
        }
        match [Step::Downloading, Step::Writing].get(self.steps) {
            Some(&step) => {
                Report::Progress { attempt, step, done_bytes: IMAGE_BYTES / 2, total_bytes: Some(IMAGE_BYTES) }
            }
            None => Report::Installed { attempt },
        }
    }
}
