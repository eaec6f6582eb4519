//! The calls on the work of the discovery image.

use proto::forge;
use tonic::Request;

use super::convert::{ForgeResult, parse_machine, respond};
use crate::api::{
    call::{Callers as _, forge_status},
    forge::{
        scout::{inventory_task, supernic_task, task_to_proto},
        service::ForgeService,
    },
};

pub(super) async fn forge_agent_control(
    service: &ForgeService,
    request: Request<forge::ForgeAgentControlRequest>,
) -> ForgeResult<forge::ForgeAgentControlResponse> {
    let (caller, request) = service.split(request);
    let id = parse_machine("machine_id", request.machine_id.as_ref())?;
    let work = service.ops.take_image_task(&caller, &id).await.map_err(forge_status)?;
    if work.is_none() && service.ops.is_inventory_due(&id) {
        return respond(Ok(inventory_task()));
    }
    if work.is_none()
        && let Some(id) = service.ops.supernic_task(&id).await.map_err(forge_status)?
    {
        return respond(Ok(supernic_task(id)));
    }
    respond(task_to_proto(&service.ops, work).await)
}

pub(super) async fn discovery_completed(
    service: &ForgeService,
    request: Request<forge::MachineDiscoveryCompletedRequest>,
) -> ForgeResult<forge::MachineDiscoveryCompletedResponse> {
    let (caller, request) = service.split(request);
    let id = parse_machine("machine_id", request.machine_id.as_ref())?;
    respond(service.ops.image_discovered(&caller, &id).await.map(|()| forge::MachineDiscoveryCompletedResponse {}))
}

pub(super) async fn cleanup_machine_completed(
    service: &ForgeService,
    request: Request<forge::MachineCleanupInfo>,
) -> ForgeResult<forge::MachineCleanupResult> {
    let (caller, request) = service.split(request);
    let id = parse_machine("machine_id", request.machine_id.as_ref())?;
    respond(service.ops.image_cleaned(&caller, &id, &request).await.map(|()| forge::MachineCleanupResult {}))
}

pub(super) async fn reboot_completed(
    service: &ForgeService,
    request: Request<forge::MachineRebootCompletedRequest>,
) -> ForgeResult<forge::MachineRebootCompletedResponse> {
    let (caller, request) = service.split(request);
    let id = parse_machine("machine_id", request.machine_id.as_ref())?;
    respond(service.ops.image_rebooted(&caller, &id).await.map(|()| forge::MachineRebootCompletedResponse {}))
}

pub(super) async fn machine_validation_completed(
    service: &ForgeService,
    request: Request<forge::MachineValidationCompletedRequest>,
) -> ForgeResult<forge::MachineValidationCompletedResponse> {
    let (caller, request) = service.split(request);
    let id = parse_machine("machine_id", request.machine_id.as_ref())?;
    let validation = request.validation_id.as_ref();
    let error = request.machine_validation_error.as_deref();
    let done = service.ops.image_validated(&caller, &id, validation, error).await;
    respond(done.map(|()| forge::MachineValidationCompletedResponse {}))
}

pub(super) async fn report_forge_scout_error(
    service: &ForgeService,
    request: Request<forge::ForgeScoutErrorReport>,
) -> ForgeResult<forge::ForgeScoutErrorReportResult> {
    let (caller, request) = service.split(request);
    let id = parse_machine("machine_id", request.machine_id.as_ref())?;
    respond(
        service.ops.image_failed(&caller, &id, &request.error).await.map(|()| forge::ForgeScoutErrorReportResult {}),
    )
}

pub(super) async fn report_image_status(
    service: &ForgeService,
    request: Request<forge::ImageStatusRequest>,
) -> ForgeResult<forge::ImageStatusResponse> {
    let (caller, request) = service.split(request);
    let id = parse_machine("machine_id", request.machine_id.as_ref())?;
    let status = request.status.unwrap_or_default();
    respond(service.ops.report_image_status(&caller, &id, &status).await.map(|()| forge::ImageStatusResponse {}))
}

pub(super) async fn attest_boot(
    service: &ForgeService,
    request: Request<forge::AttestBootRequest>,
) -> ForgeResult<forge::AttestBootResponse> {
    let (caller, request) = service.split(request);
    let id = parse_machine("machine_id", request.machine_id.as_ref())?;
    respond(service.ops.attest_boot(&caller, &id, request.step).await)
}

pub(super) async fn report_super_nics(
    service: &ForgeService,
    request: Request<forge::SuperNicReport>,
) -> ForgeResult<proto::hardware::SuperNicOrder> {
    let (caller, request) = service.split(request);
    let id = parse_machine("machine_id", request.machine_id.as_ref())?;
    respond(service.ops.report_supernics(&caller, &id, request).await)
}

pub(super) async fn report_test(service: &ForgeService, request: Request<forge::TestReport>) -> ForgeResult<()> {
    let (caller, request) = service.split(request);
    let id = parse_machine("machine_id", request.machine_id.as_ref())?;
    respond(service.ops.report_test(&caller, &id, &request).await)
}
