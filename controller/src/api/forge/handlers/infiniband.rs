//! The calls on InfiniBand partitions and the fabric.

use proto::{fabric, forge};
use tonic::Request;

use super::convert::{ForgeResult, reasoned, respond};
use crate::api::{
    call::{Callers as _, warned},
    forge::service::ForgeService,
};

pub(super) async fn create_ib_partition(
    service: &ForgeService,
    request: Request<forge::IbPartitionCreationRequest>,
) -> ForgeResult<forge::IbPartition> {
    let (caller, request) = service.split(request);
    let warning =
        request.config.as_ref().and_then(|it| service.ops.new_tenant_warning(&caller, &it.tenant_organization_id));
    warned(warning, reasoned(service.ops.create_partition_detailed(&caller, request).await))
}

pub(super) async fn update_ib_partition(
    service: &ForgeService,
    request: Request<forge::IbPartitionUpdateRequest>,
) -> ForgeResult<forge::IbPartition> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.update_partition_detailed(&caller, request).await)
}

pub(super) async fn delete_ib_partition(
    service: &ForgeService,
    request: Request<forge::IbPartitionDeletionRequest>,
) -> ForgeResult<forge::IbPartitionDeletionResult> {
    let (caller, request) = service.split(request);
    reasoned(
        service
            .ops
            .delete_partition_detailed(&caller, request.id.as_ref())
            .await
            .map(|()| forge::IbPartitionDeletionResult {}),
    )
}

pub(super) async fn find_ib_partition_ids(
    service: &ForgeService,
    request: Request<forge::IbPartitionSearchFilter>,
) -> ForgeResult<forge::IbPartitionIdList> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.partition_page(&caller, &request).await)
}

pub(super) async fn find_ib_partitions_by_ids(
    service: &ForgeService,
    request: Request<forge::IbPartitionsByIdsRequest>,
) -> ForgeResult<forge::IbPartitionList> {
    let (caller, request) = service.split(request);
    let found = service.ops.find_partitions_detailed(&caller, &request.ib_partition_ids).await;
    reasoned(found.map(|ib_partitions| forge::IbPartitionList { ib_partitions }))
}

pub(super) async fn get_fabric_config(
    service: &ForgeService,
    request: Request<fabric::FabricConfigRequest>,
) -> ForgeResult<fabric::FabricConfig> {
    let (caller, request) = service.split(request);
    respond(service.ops.fabric_config(&caller, &request.known_version))
}

pub(super) async fn record_fabric_status(
    service: &ForgeService,
    request: Request<fabric::FabricStatus>,
) -> ForgeResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.report_fabric(&caller, request))
}
