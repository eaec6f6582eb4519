//! The calls on the InfiniBand fabric.

use proto::site;
use tonic::Request;

use super::convert::{SiteResult, respond};
use crate::api::{call::Callers as _, site::service::SiteService};

pub(super) async fn get_fabric(
    service: &SiteService,
    request: Request<site::GetFabricRequest>,
) -> SiteResult<site::Fabric> {
    let (caller, request) = service.split(request);
    respond(service.ops.fabric_overview(&caller, &request.host).await)
}

pub(super) async fn delete_subnet_manager(
    service: &SiteService,
    request: Request<site::SubnetManagerRef>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.delete_subnet_manager(&caller, &request.guid).await)
}
