//! `GetManagedHostNetworkConfig`: what a DPU says in the metadata of its poll, and the tag of the answer.
//! `WatchNetworkConfig`: who gets a stream.

use app::ops::{Caller, ConfigPoll, DpuConfig, RunningVersions, dpu_id};
use fleet::InstanceId;
use prost::bytes::Bytes;
use proto::forge;
use tonic::{
    Request, Response, Status,
    metadata::{MetadataMap, MetadataValue},
};

use super::{notify::NotificationStream, service::ForgeService};
use crate::{
    access::Admission,
    api::call::{Callers as _, forge_status},
};

impl ForgeService {
    /// An encoded `ManagedHostNetworkConfigResponse`.
    pub(super) async fn network_config(
        &self,
        caller: &Caller,
        request: &forge::ManagedHostNetworkConfigRequest,
        metadata: &MetadataMap,
    ) -> Result<Response<Bytes>, Status> {
        let id = dpu_id("dpu_machine_id", request.dpu_machine_id.as_ref()).map_err(forge_status)?;
        let poll = ConfigPoll {
            running: running_versions(metadata),
            reads_walls: metadata.contains_key(proto::READS_WALLS),
            known_tag: metadata.get(proto::CONFIG_TAG).map(|tag| tag.as_bytes()),
        };
        let DpuConfig { encoded, tag } = self.ops.dpu_config(caller, &id, poll).await.map_err(forge_status)?;
        // Only this product's agent reads walls, and has a stream.
        let notifier = self.notifier.as_ref().filter(|_| poll.reads_walls && !encoded.is_empty());
        if let Some(notifier) = notifier.filter(|_| poll.known_tag.is_some()) {
            notifier.polled(&id, &encoded);
        }
        let mut response = Response::new(encoded);
        if notifier.is_some() {
            response.metadata_mut().insert(proto::NOTIFIES, MetadataValue::from_static("1"));
        }
        if self.ops.is_fenced(&id) {
            response.metadata_mut().insert(proto::FENCED, MetadataValue::from_static("1"));
        }
        let tag = tag.try_into().map_err(|_| Status::internal("the tag of a configuration is not ASCII"))?;
        response.metadata_mut().insert(proto::CONFIG_TAG, tag);
        Ok(response)
    }

    /// A DPU's notifications. One that the site does not know gets them too, and so hears that it was added.
    pub(super) fn notifications(
        &self,
        request: Request<forge::NetworkConfigWatchRequest>,
    ) -> Result<NotificationStream, Status> {
        let admission = Admission::of(&request);
        let (caller, request) = self.split(request);
        let id = dpu_id("dpu_machine_id", request.dpu_machine_id.as_ref()).map_err(forge_status)?;
        self.ops.authorize_config_watch(&caller, &id).map_err(forge_status)?;
        let notifier = self.notifier.as_ref().ok_or_else(|| Status::unimplemented("notifications are turned off"))?;
        notifier.subscribe(&id, &request.config_tag, admission)
    }
}

/// The versions in the metadata of a poll. Absent and invalid ones are ignored.
fn running_versions(metadata: &MetadataMap) -> RunningVersions {
    let text = |name| metadata.get(name).and_then(|value| value.to_str().ok());
    let parsed = |name| text(name).and_then(|text| text.parse().ok());
    let instance: Option<InstanceId> = text(proto::RUNNING_INSTANCE).and_then(|text| text.parse().ok());
    RunningVersions {
        network: parsed(proto::RUNNING_VERSION),
        instance: instance.zip(parsed(proto::RUNNING_INSTANCE_VERSION)),
    }
}
