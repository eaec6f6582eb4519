//! The calls on capacity and reservations.

use proto::tenants;
use tonic::Request;

use super::convert::{SiteResult, reasoned, respond};
use crate::api::{
    call::{Callers as _, site_status, warned},
    site::service::SiteService,
};

pub(super) async fn get_capacity(service: &SiteService, request: Request<()>) -> SiteResult<tenants::Capacity> {
    let racks = service.ops.capacity_report(&service.caller_of(&request)).await;
    respond(racks.map(|racks| tenants::Capacity { racks }))
}

pub(super) async fn create_reservation(
    service: &SiteService,
    request: Request<tenants::CreateReservationRequest>,
) -> SiteResult<tenants::Reservation> {
    let (caller, request) = service.split(request);
    let (reservation, warning) = service.ops.create_reservation(&caller, &request).await.map_err(site_status)?;
    warned(warning, reasoned(Ok(reservation)))
}

pub(super) async fn update_reservation(
    service: &SiteService,
    request: Request<tenants::UpdateReservationRequest>,
) -> SiteResult<tenants::Reservation> {
    let (caller, request) = service.split(request);
    let (reservation, warning) = service.ops.update_reservation(&caller, &request).await.map_err(site_status)?;
    warned(warning, reasoned(Ok(reservation)))
}

pub(super) async fn list_reservations(
    service: &SiteService,
    request: Request<tenants::TenantRef>,
) -> SiteResult<tenants::Reservations> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.reservations(&caller, &request).await)
}

pub(super) async fn get_reservation(
    service: &SiteService,
    request: Request<tenants::ReservationRef>,
) -> SiteResult<tenants::Reservation> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.reservation(&caller, &request.name).await)
}

pub(super) async fn delete_reservation(
    service: &SiteService,
    request: Request<tenants::ReservationRef>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.delete_reservation(&caller, &request.name).await)
}
