//! A host with an instance, on a site with the boot service. It calls the controller as its DPU would relay it.

use anyhow::Result;
use proto::{
    common::{InstanceId, MachineId},
    forge::{
        InstancePhoneHomeLastContactRequest, InstancesByIdsRequest, RelayedBootRequest, forge_client::ForgeClient,
        instance_operating_system_config::Variant, relayed_boot_request::Resource,
    },
    site::HostDetail,
};
use tonic::{Status, transport::Channel};

/// The way from a host through its primary DPU to the controller.
pub(super) struct Relay {
    forge: ForgeClient<Channel>,
    dpu: MachineId,
    instance: InstanceId,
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

    /// Sends a report of the site's image, or without one asks for its task.
    pub(super) async fn send(&mut self, report: Option<Vec<u8>>) -> Result<String, Status> {
        match report {
            Some(report) => self.call(Resource::Report, report).await,
            None => self.call(Resource::Task, Vec::new()).await,
        }
    }

    async fn call(&mut self, resource: Resource, content: Vec<u8>) -> Result<String, Status> {
        let request = RelayedBootRequest {
            dpu_machine_id: Some(self.dpu.clone()),
            instance_id: Some(self.instance.clone()),
            resource: resource.into(),
            content,
        };
        Ok(self.forge.relay_boot_request(request).await?.into_inner().content)
    }
}
