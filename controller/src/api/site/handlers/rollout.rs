//! The calls on rollouts.

use proto::site;
use tonic::Request;

use super::convert::{SiteResult, respond};
use crate::api::{call::Callers as _, site::service::SiteService};

pub(super) async fn get_rollout(
    service: &SiteService,
    request: Request<site::GetRolloutRequest>,
) -> SiteResult<site::Rollout> {
    respond(service.ops.rollout(&service.caller_of(&request)).await)
}

pub(super) async fn plan_rollout(
    service: &SiteService,
    request: Request<site::RolloutRequest>,
) -> SiteResult<site::RolloutPlan> {
    let (caller, request) = service.split(request);
    respond(service.ops.plan_rollout(&caller, request).await)
}

pub(super) async fn start_rollout(
    service: &SiteService,
    request: Request<site::RolloutRequest>,
) -> SiteResult<site::Rollout> {
    let (caller, request) = service.split(request);
    respond(service.ops.start_rollout(&caller, request).await)
}

pub(super) async fn pause_rollout(
    service: &SiteService,
    request: Request<site::PauseRolloutRequest>,
) -> SiteResult<site::Rollout> {
    respond(service.ops.pause_rollout(&service.caller_of(&request), true).await)
}

pub(super) async fn resume_rollout(
    service: &SiteService,
    request: Request<site::ResumeRolloutRequest>,
) -> SiteResult<site::Rollout> {
    respond(service.ops.pause_rollout(&service.caller_of(&request), false).await)
}

pub(super) async fn revert_rollout(
    service: &SiteService,
    request: Request<site::RevertRolloutRequest>,
) -> SiteResult<site::Rollout> {
    let (caller, request) = service.split(request);
    respond(service.ops.roll_back(&caller, request).await)
}

pub(super) async fn plan_rollback(
    service: &SiteService,
    request: Request<site::RevertRolloutRequest>,
) -> SiteResult<site::RollbackPlan> {
    let (caller, request) = service.split(request);
    respond(service.ops.plan_rollback(&caller, request).await)
}

pub(super) async fn steer_rollout(
    service: &SiteService,
    request: Request<site::SteerRolloutRequest>,
) -> SiteResult<site::Rollout> {
    let (caller, request) = service.split(request);
    respond(service.ops.steer_rollout(&caller, &request).await)
}

pub(super) async fn get_fleet_config(
    service: &SiteService,
    request: Request<site::GetFleetConfigRequest>,
) -> SiteResult<site::FleetConfigDetail> {
    let (caller, request) = service.split(request);
    respond(service.ops.fleet_config(&caller, &request).await)
}

pub(super) async fn list_fleet_configs(
    service: &SiteService,
    request: Request<site::ListFleetConfigsRequest>,
) -> SiteResult<site::FleetConfigs> {
    respond(service.ops.fleet_configs(&service.caller_of(&request)).await)
}

pub(super) async fn upload_agent_build(
    service: &SiteService,
    request: Request<site::AgentBuildPart>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.upload_agent_build(&caller, &request).await)
}
