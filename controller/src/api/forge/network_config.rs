//! `GetManagedHostNetworkConfig`: what a DPU says in the metadata of its poll, and the tag of the answer.

use app::ops::{Caller, ConfigPoll, DpuConfig, RunningVersions, dpu_id};
use fleet::InstanceId;
use prost::bytes::Bytes;
use proto::forge;
use tonic::{Response, Status, metadata::MetadataMap};

use super::service::ForgeService;
use crate::api::call::forge_status;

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
        let mut response = Response::new(encoded);
        let tag = tag.try_into().map_err(|_| Status::internal("the tag of a configuration is not ASCII"))?;
        response.metadata_mut().insert(proto::CONFIG_TAG, tag);
        Ok(response)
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
