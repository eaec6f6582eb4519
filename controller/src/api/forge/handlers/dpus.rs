//! The calls on DPUs: their configuration, status, certificates and agents.

use prost::Message as _;
use proto::forge;
use tonic::{Request, Response, Status, codegen::BoxStream};

use super::convert::{ForgeResult, reasoned, respond};
use crate::api::{
    call::{Callers as _, forge_status},
    forge::{dpu_status::parse_status, service::ForgeService},
};

pub(super) async fn get_managed_host_network_config(
    service: &ForgeService,
    request: Request<forge::ManagedHostNetworkConfigRequest>,
) -> ForgeResult<forge::ManagedHostNetworkConfigResponse> {
    let answer = service.network_config(&service.caller_of(&request), request.get_ref(), request.metadata()).await?;
    let (metadata, encoded, extensions) = answer.into_parts();
    let config = forge::ManagedHostNetworkConfigResponse::decode(encoded);
    Ok(Response::from_parts(metadata, config.map_err(|error| Status::internal(error.to_string()))?, extensions))
}

pub(super) async fn watch_network_config(
    service: &ForgeService,
    request: Request<forge::NetworkConfigWatchRequest>,
) -> ForgeResult<BoxStream<forge::NetworkConfigNotification>> {
    let stream: BoxStream<_> = Box::pin(service.notifications(request)?);
    Ok(Response::new(stream))
}

pub(super) async fn record_dpu_network_status(
    service: &ForgeService,
    request: Request<forge::DpuNetworkStatus>,
) -> ForgeResult<()> {
    let (caller, mut request) = service.split(request);
    let holdings = request.holdings.take();
    let (observation, health) = parse_status(&caller, request).map_err(forge_status)?;
    respond(service.ops.report_dpu_status_with_holdings(&caller, observation, health, holdings).await)
}

pub(super) async fn get_all_managed_host_network_status(
    service: &ForgeService,
    request: Request<forge::ManagedHostNetworkStatusRequest>,
) -> ForgeResult<forge::ManagedHostNetworkStatusResponse> {
    let (cache, request) = service.for_reader(request).await?;
    reasoned(service.statuses(&cache, &request).await)
}

pub(super) async fn get_agent_build_part(
    service: &ForgeService,
    request: Request<forge::AgentBuildPartRequest>,
) -> ForgeResult<forge::AgentBuildPartResponse> {
    let (caller, request) = service.split(request);
    respond(
        service.ops.agent_build_part(&caller, &request).await.map(|content| forge::AgentBuildPartResponse { content }),
    )
}

pub(super) async fn relay_boot_request(
    service: &ForgeService,
    request: Request<forge::RelayedBootRequest>,
) -> ForgeResult<forge::RelayedBootResponse> {
    let (caller, request) = service.split(request);
    let content = service.ops.relay_boot_request(&caller, request).await;
    respond(content.map(|content| forge::RelayedBootResponse { content }))
}

pub(super) async fn renew_machine_certificate(
    service: &ForgeService,
    request: Request<forge::MachineCertificateRenewRequest>,
) -> ForgeResult<forge::MachineCertificateResult> {
    let caller = service.caller_of(&request);
    if request.metadata().contains_key(proto::ENROLMENT_TOKEN) {
        return respond(service.enrol(&caller, request.extensions().get(), request.metadata()).await);
    }
    respond(service.renew(&caller, request.metadata()).await)
}

pub(super) async fn discover_machine(
    service: &ForgeService,
    request: Request<forge::MachineDiscoveryInfo>,
) -> ForgeResult<forge::MachineDiscoveryResult> {
    respond(service.register(&service.caller_of(&request), request.extensions().get(), request.get_ref()).await)
}

pub(super) async fn find_interfaces(
    service: &ForgeService,
    request: Request<forge::InterfaceSearchQuery>,
) -> ForgeResult<forge::InterfaceList> {
    let (caller, request) = service.split(request);
    respond(service.interfaces(&caller, &request).await)
}

pub(super) async fn dpu_agent_upgrade_check(
    service: &ForgeService,
    request: Request<forge::DpuAgentUpgradeCheckRequest>,
) -> ForgeResult<forge::DpuAgentUpgradeCheckResponse> {
    Ok(Response::new(service.upgrade_check(request.get_ref())))
}

pub(super) async fn sign_machine_identity(
    _: &ForgeService,
    _: Request<forge::MachineIdentityRequest>,
) -> ForgeResult<forge::MachineIdentityResponse> {
    Err(Status::unimplemented("this controller signs no identities for instances"))
}

pub(super) async fn update_agent_reported_inventory(
    _: &ForgeService,
    _: Request<forge::DpuAgentInventoryReport>,
) -> ForgeResult<()> {
    Ok(Response::new(()))
}

pub(super) async fn get_next_remediation_for_machine(
    _: &ForgeService,
    _: Request<forge::GetNextRemediationForMachineRequest>,
) -> ForgeResult<forge::GetNextRemediationForMachineResponse> {
    Ok(Response::new(forge::GetNextRemediationForMachineResponse::default()))
}

pub(super) async fn remediation_applied(
    _: &ForgeService,
    _: Request<forge::RemediationAppliedRequest>,
) -> ForgeResult<()> {
    Ok(Response::new(()))
}
