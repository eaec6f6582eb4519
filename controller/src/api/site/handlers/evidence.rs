//! The calls on wipes, validation and measured boot.

use proto::site;
use tonic::Request;

use super::convert::{SiteResult, reasoned, respond};
use crate::api::{
    call::Callers as _,
    site::{service::SiteService, wipes::wipes_to_proto},
};

pub(super) async fn list_wipes(
    service: &SiteService,
    request: Request<site::ListWipesRequest>,
) -> SiteResult<site::Wipes> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.wipe_records_detailed(&caller, &request).await.map(wipes_to_proto))
}

pub(super) async fn get_image_log(
    service: &SiteService,
    request: Request<site::HostRef>,
) -> SiteResult<site::ImageLog> {
    let (caller, request) = service.split(request);
    respond(service.ops.image_log(&caller, &request.host).await)
}

pub(super) async fn get_host_attestation(
    service: &SiteService,
    request: Request<site::HostRef>,
) -> SiteResult<site::HostAttestation> {
    let (caller, request) = service.split(request);
    respond(service.ops.host_attestation(&caller, &request.host).await)
}

pub(super) async fn accept_tpm(service: &SiteService, request: Request<site::HostRef>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.accept_tpm(&caller, &request.host).await)
}

pub(super) async fn list_validations(
    service: &SiteService,
    request: Request<site::HostRef>,
) -> SiteResult<site::Validations> {
    let (caller, request) = service.split(request);
    respond(service.ops.validations(&caller, &request.host).await)
}

pub(super) async fn waive_test(service: &SiteService, request: Request<site::WaiveTestRequest>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.waive_test(&caller, &request).await)
}

pub(super) async fn accept_parts(
    service: &SiteService,
    request: Request<site::AcceptPartsRequest>,
) -> SiteResult<site::AcceptedParts> {
    let (caller, request) = service.split(request);
    respond(service.ops.accept_parts(&caller, &request).await)
}

pub(super) async fn forget_disk(service: &SiteService, request: Request<site::ForgetDiskRequest>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.forget_disk(&caller, &request).await)
}
