//! The calls on health reports and quarantines.

use proto::{common, forge};
use tonic::Request;

use super::convert::{ForgeResult, parse_machine, respond};
use crate::api::{
    call::{Callers as _, forge_status},
    forge::{
        quarantine::{parse_host, parse_quarantine, quarantine_to_proto},
        service::ForgeService,
    },
    health_reports::reports_to_proto,
};

pub(super) async fn list_machine_health_reports(
    service: &ForgeService,
    request: Request<common::MachineId>,
) -> ForgeResult<forge::ListHealthReportResponse> {
    let (caller, request) = service.split(request);
    let machine = parse_machine("id", Some(&request))?;
    respond(service.ops.machine_reports(&caller, &machine).await.map(reports_to_proto))
}

pub(super) async fn insert_machine_health_report(
    service: &ForgeService,
    request: Request<forge::InsertMachineHealthReportRequest>,
) -> ForgeResult<()> {
    let (caller, request) = service.split(request);
    let machine = parse_machine("machine_id", request.machine_id.as_ref())?;
    respond(service.ops.insert_machine_report(&caller, &machine, request.health_report_entry).await)
}

pub(super) async fn remove_machine_health_report(
    service: &ForgeService,
    request: Request<forge::RemoveMachineHealthReportRequest>,
) -> ForgeResult<()> {
    let (caller, request) = service.split(request);
    let machine = parse_machine("machine_id", request.machine_id.as_ref())?;
    respond(service.ops.remove_machine_report(&caller, &machine, &request.source).await)
}

pub(super) async fn get_managed_host_quarantine_state(
    service: &ForgeService,
    request: Request<forge::GetManagedHostQuarantineStateRequest>,
) -> ForgeResult<forge::GetManagedHostQuarantineStateResponse> {
    let (caller, request) = service.split(request);
    let host = parse_host(request.machine_id.as_ref()).map_err(forge_status)?;
    let state = service.ops.quarantine(&caller, &host).await.map(quarantine_to_proto);
    respond(state.map(|quarantine_state| forge::GetManagedHostQuarantineStateResponse { quarantine_state }))
}

pub(super) async fn set_managed_host_quarantine_state(
    service: &ForgeService,
    request: Request<forge::SetManagedHostQuarantineStateRequest>,
) -> ForgeResult<forge::SetManagedHostQuarantineStateResponse> {
    let (caller, request) = service.split(request);
    let (host, reason) = parse_quarantine(&request).map_err(forge_status)?;
    let prior = service.ops.set_quarantine(&caller, &host, reason).await.map(quarantine_to_proto);
    respond(prior.map(|prior| forge::SetManagedHostQuarantineStateResponse { prior_quarantine_state: prior }))
}

pub(super) async fn clear_managed_host_quarantine_state(
    service: &ForgeService,
    request: Request<forge::ClearManagedHostQuarantineStateRequest>,
) -> ForgeResult<forge::ClearManagedHostQuarantineStateResponse> {
    let (caller, request) = service.split(request);
    let host = parse_host(request.machine_id.as_ref()).map_err(forge_status)?;
    let prior = service.ops.clear_quarantine(&caller, &host).await.map(quarantine_to_proto);
    respond(prior.map(|prior| forge::ClearManagedHostQuarantineStateResponse { prior_quarantine_state: prior }))
}
