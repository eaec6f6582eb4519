//! The calls on instances.

use app::ops::{config_warning, instance_id};
use proto::{common, forge};
use tonic::Request;

use super::convert::{ForgeResult, parse_machine, reasoned, respond};
use crate::api::{
    call::{Callers as _, forge_status, warned},
    forge::service::ForgeService,
};

pub(super) async fn allocate_instance(
    service: &ForgeService,
    request: Request<forge::InstanceAllocationRequest>,
) -> ForgeResult<forge::Instance> {
    let key =
        request.metadata().get(proto::IDEMPOTENCY_KEY).map(|key| String::from_utf8_lossy(key.as_bytes()).into_owned());
    let (caller, request) = service.split(request);
    let warning = service.ops.allocation_warning(&caller, &request);
    warned(warning, reasoned(service.ops.allocate_once_detailed(&caller, key.as_deref(), request).await))
}

pub(super) async fn allocate_instances(
    service: &ForgeService,
    request: Request<forge::BatchInstanceAllocationRequest>,
) -> ForgeResult<forge::BatchInstanceAllocationResponse> {
    let (caller, request) = service.split(request);
    let warning = request.instance_requests.iter().find_map(|one| config_warning(one.config.as_ref()));
    let instances = service.ops.allocate_batch_once_detailed(&caller, request.instance_requests).await;
    warned(warning, reasoned(instances.map(|instances| forge::BatchInstanceAllocationResponse { instances })))
}

pub(super) async fn release_instance(
    service: &ForgeService,
    request: Request<forge::InstanceReleaseRequest>,
) -> ForgeResult<forge::InstanceReleaseResult> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.release_instance_detailed(&caller, request).await.map(|()| forge::InstanceReleaseResult {}))
}

pub(super) async fn update_instance_config(
    service: &ForgeService,
    request: Request<forge::InstanceConfigUpdateRequest>,
) -> ForgeResult<forge::Instance> {
    let (caller, request) = service.split(request);
    let warning = config_warning(request.config.as_ref());
    warned(warning, reasoned(service.ops.update_instance_detailed(&caller, request).await))
}

pub(super) async fn invoke_instance_power(
    service: &ForgeService,
    request: Request<forge::InstancePowerRequest>,
) -> ForgeResult<forge::InstancePowerResult> {
    let (caller, request) = service.split(request);
    let consenting = if request.apply_updates_on_reboot { request.instance_id.as_ref() } else { None };
    let warning = consenting.and_then(|id| service.ops.consent_warning(&caller, &id.value));
    let restarted = service.ops.restart_instance_detailed(&caller, request).await;
    warned(warning, reasoned(restarted.map(|()| forge::InstancePowerResult {})))
}

pub(super) async fn find_instance_ids(
    service: &ForgeService,
    request: Request<forge::InstanceSearchFilter>,
) -> ForgeResult<forge::InstanceIdList> {
    let (caller, request) = service.split(request);
    let ids = service.ops.find_instance_ids_detailed(&caller, &request).await;
    reasoned(ids.map(|ids| forge::InstanceIdList { instance_ids: ids.into_iter().map(Into::into).collect() }))
}

pub(super) async fn find_instances_by_ids(
    service: &ForgeService,
    request: Request<forge::InstancesByIdsRequest>,
) -> ForgeResult<forge::InstanceList> {
    let (caller, request) = service.split(request);
    let instances = service.ops.find_instances_detailed(&caller, &request.instance_ids).await;
    reasoned(instances.map(|instances| forge::InstanceList { instances }))
}

pub(super) async fn update_instance_phone_home_last_contact(
    service: &ForgeService,
    request: Request<forge::InstancePhoneHomeLastContactRequest>,
) -> ForgeResult<forge::InstancePhoneHomeLastContactResponse> {
    let (caller, request) = service.split(request);
    let id = instance_id("instance_id", request.instance_id.as_ref()).map_err(forge_status)?;
    let at = service.ops.phone_home(&caller, id).await;
    respond(at.map(|at| forge::InstancePhoneHomeLastContactResponse { timestamp: Some(at.into()) }))
}

pub(super) async fn find_instance_by_machine_id(
    service: &ForgeService,
    request: Request<common::MachineId>,
) -> ForgeResult<forge::InstanceList> {
    let (caller, request) = service.split(request);
    let instance = service.ops.instance_of_machine(&caller, &parse_machine("id", Some(&request))?).await;
    respond(instance.map(|instance| forge::InstanceList { instances: instance.into_iter().collect() }))
}
