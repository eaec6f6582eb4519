//! The calls on the InfiniBand fabric.

use proto::{site, tenants};
use tonic::Request;

use super::convert::{SiteResult, reasoned, respond};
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

pub(super) async fn list_partitions(
    service: &SiteService,
    request: Request<tenants::TenantRef>,
) -> SiteResult<tenants::Partitions> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.partitions(&caller, request).await)
}
