//! The call that passes a boot request of the host on to the controller.

use std::time::Duration;

use proto::{
    MachineId,
    common::InstanceId,
    forge::{RelayedBootRequest, forge_client::ForgeClient, relayed_boot_request::Resource},
};
use tonic::{Status, transport::Channel};

use super::connection::bounded;

/// Shorter than the life of the host's connection, so that the host hears of a timeout.
const LIMIT: Duration = Duration::from_secs(8);

/// A client that works beside the agent's loop, on the loop's connection.
#[derive(Clone)]
pub(crate) struct BootRelay {
    pub(super) client: ForgeClient<Channel>,
    pub(super) dpu: MachineId,
}

impl BootRelay {
    /// The controller's response to a request of an instance's host.
    pub(crate) async fn call(mut self, instance: &str, resource: Resource, content: Vec<u8>) -> Result<String, Status> {
        let request = RelayedBootRequest {
            dpu_machine_id: Some((&self.dpu).into()),
            instance_id: Some(InstanceId { value: instance.into() }),
            resource: resource.into(),
            content,
        };
        Ok(bounded(LIMIT, self.client.relay_boot_request(request)).await?.into_inner().content)
    }
}
