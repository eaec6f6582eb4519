//! The calls on the retention of records.

use proto::site;
use tonic::Request;

use super::convert::{SiteResult, respond};
use crate::api::{call::Callers as _, site::service::SiteService};

pub(super) async fn get_retention(
    service: &SiteService,
    request: Request<site::GetRetentionRequest>,
) -> SiteResult<site::Retention> {
    respond(service.ops.retention(&service.caller_of(&request)).await)
}

pub(super) async fn update_retention(
    service: &SiteService,
    request: Request<site::UpdateRetentionRequest>,
) -> SiteResult<site::Retention> {
    let (caller, request) = service.split(request);
    respond(service.ops.update_retention(&caller, &request).await)
}
