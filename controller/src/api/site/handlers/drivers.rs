//! The calls on drivers.

use proto::site;
use tonic::Request;

use super::convert::{SiteResult, respond};
use crate::api::{call::Callers as _, site::service::SiteService};

pub(super) async fn list_drivers(
    service: &SiteService,
    request: Request<site::ListDriversRequest>,
) -> SiteResult<site::ListDriversResponse> {
    service.for_reader(request).await?;
    respond(Ok(crate::api::site::drivers::list(&service.drivers)))
}
