//! The calls on interlocks, and on the pause after a restore.

use proto::site;
use tonic::Request;

use super::convert::{SiteResult, reasoned, respond};
use crate::api::{call::Callers as _, site::service::SiteService};

pub(super) async fn resume_site(
    service: &SiteService,
    request: Request<site::ResumeSiteRequest>,
) -> SiteResult<site::ResumeSiteResponse> {
    let (caller, request) = service.split(request);
    respond(service.ops.resume_site(&caller, &request).await)
}

pub(super) async fn list_interlocks(
    service: &SiteService,
    request: Request<site::ListInterlocksRequest>,
) -> SiteResult<site::Interlocks> {
    respond(service.ops.list_interlocks(&service.caller_of(&request)).await)
}

pub(super) async fn list_held_hosts(
    service: &SiteService,
    request: Request<site::ListHeldHostsRequest>,
) -> SiteResult<site::HeldHosts> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.held_host_page(&caller, &request).await)
}

pub(super) async fn pass_interlock(
    service: &SiteService,
    request: Request<site::PassInterlockRequest>,
) -> SiteResult<site::HeldHost> {
    let (caller, request) = service.split(request);
    respond(service.ops.pass_interlock(&caller, &request).await)
}

pub(super) async fn return_host(service: &SiteService, request: Request<site::HostRef>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.return_host(&caller, &request.host).await)
}

pub(super) async fn resume_interruptions(
    service: &SiteService,
    request: Request<site::ResumeInterruptionsRequest>,
) -> SiteResult<()> {
    respond(service.ops.resume_interruptions(&service.caller_of(&request)).await)
}

pub(super) async fn declare_new_site(
    service: &SiteService,
    request: Request<site::DeclareNewSiteRequest>,
) -> SiteResult<()> {
    respond(service.ops.declare_new_site(&service.caller_of(&request)).await)
}

pub(super) async fn adopt_instances(
    service: &SiteService,
    request: Request<site::AdoptInstancesRequest>,
) -> SiteResult<site::AdoptInstancesResponse> {
    let (caller, request) = service.split(request);
    respond(service.ops.adopt_instances(&caller, &request).await)
}
