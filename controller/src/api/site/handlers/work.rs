//! The calls on work orders.

use proto::site;
use tonic::Request;

use super::convert::{SiteResult, reasoned, respond};
use crate::{
    access::Admission,
    api::{
        call::{Callers as _, site_status},
        site::{
            follow::WorkStream,
            service::SiteService,
            work::{work_page, work_to_proto},
        },
    },
};

pub(super) async fn list_work(
    service: &SiteService,
    request: Request<site::ListWorkRequest>,
) -> SiteResult<site::ListWorkResponse> {
    let (caller, request) = service.split(request);
    let orders = service.ops.open_work(&caller, &request.host).await.map_err(site_status)?;
    reasoned(work_page(&orders, &request))
}

pub(super) async fn follow_work(
    service: &SiteService,
    request: Request<site::ListWorkRequest>,
) -> SiteResult<WorkStream> {
    respond(service.follow(service.caller_of(&request), Admission::of(&request), request.into_inner().host).await)
}

pub(super) async fn get_work(service: &SiteService, request: Request<site::WorkRef>) -> SiteResult<site::WorkOrder> {
    let (caller, request) = service.split(request);
    respond(service.ops.work_order(&caller, &request.order).await.map(work_to_proto))
}

pub(super) async fn take_work(
    service: &SiteService,
    request: Request<site::TakeWorkRequest>,
) -> SiteResult<site::WorkOrder> {
    let (caller, request) = service.split(request);
    respond(service.ops.take_work(&caller, &request).await.map(work_to_proto))
}

pub(super) async fn report_work(
    service: &SiteService,
    request: Request<site::WorkReport>,
) -> SiteResult<site::WorkOrder> {
    let (caller, request) = service.split(request);
    respond(service.ops.report_work(&caller, request).await.map(work_to_proto))
}
