//! The calls on hosts' sensors and their BMCs' logs.

use proto::site;
use tonic::Request;

use super::convert::{SiteResult, respond};
use crate::api::{call::Callers as _, site::service::SiteService};

pub(super) async fn get_host_sensors(
    service: &SiteService,
    request: Request<site::HostRef>,
) -> SiteResult<site::HostSensors> {
    let (caller, request) = service.split(request);
    respond(service.sensors()?.sensors(&caller, &request.host).await)
}

pub(super) async fn waive_fault(service: &SiteService, request: Request<site::WaiveFaultRequest>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.waive_fault(&caller, &request).await)
}

pub(super) async fn get_host_bmc_log(
    service: &SiteService,
    request: Request<site::HostRef>,
) -> SiteResult<site::BmcLog> {
    let (caller, request) = service.split(request);
    respond(service.sensors()?.log(&caller, &request.host).await)
}

pub(super) async fn show_bmc_login(
    service: &SiteService,
    request: Request<site::BmcLoginRequest>,
) -> SiteResult<site::BmcLogin> {
    let (caller, request) = service.split(request);
    respond(service.ops.bmc_login(&caller, &request.machine).await)
}
