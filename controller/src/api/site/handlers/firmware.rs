//! The calls on firmware.

use proto::site;
use tonic::Request;

use super::convert::{SiteResult, respond};
use crate::api::{
    call::{Callers as _, site_status},
    site::service::SiteService,
};

pub(super) async fn list_firmware(
    service: &SiteService,
    request: Request<site::ListFirmwareRequest>,
) -> SiteResult<site::FirmwareVersions> {
    let mut versions = service.ops.firmware_versions(&service.caller_of(&request)).await.map_err(site_status)?;
    let drivers = crate::api::site::drivers::list(&service.drivers).drivers.into_iter();
    let refusals = drivers.filter(|driver| driver.name == "firmware" && driver.state == "failing");
    versions.faults.extend(refusals.map(|driver| driver.last_error));
    respond(Ok(versions))
}

pub(super) async fn resume_firmware_updates(
    service: &SiteService,
    request: Request<site::ResumeFirmwareUpdatesRequest>,
) -> SiteResult<site::ResumedFirmwareUpdates> {
    let (caller, request) = service.split(request);
    respond(service.ops.resume_firmware_updates(&caller, &request).await)
}
