//! The calls on public addresses.

use proto::tenants;
use tonic::Request;

use super::convert::{SiteResult, reasoned};
use crate::api::{call::Callers as _, site::service::SiteService};

pub(super) async fn create_public_address(
    service: &SiteService,
    request: Request<tenants::CreatePublicAddressRequest>,
) -> SiteResult<tenants::PublicAddress> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.create_public_address(&caller, &request).await)
}

pub(super) async fn list_public_addresses(
    service: &SiteService,
    request: Request<tenants::ListPublicAddressesRequest>,
) -> SiteResult<tenants::PublicAddresses> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.public_addresses(&caller, &request).await)
}

pub(super) async fn get_public_address(
    service: &SiteService,
    request: Request<tenants::PublicAddressRef>,
) -> SiteResult<tenants::PublicAddress> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.public_address(&caller, &request).await)
}

pub(super) async fn attach_public_address(
    service: &SiteService,
    request: Request<tenants::AttachPublicAddressRequest>,
) -> SiteResult<tenants::PublicAddress> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.attach_public_address(&caller, &request).await)
}

pub(super) async fn detach_public_address(
    service: &SiteService,
    request: Request<tenants::PublicAddressRef>,
) -> SiteResult<tenants::PublicAddress> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.detach_public_address(&caller, &request).await)
}

pub(super) async fn delete_public_address(
    service: &SiteService,
    request: Request<tenants::PublicAddressRef>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.delete_public_address(&caller, &request).await)
}
