//! The calls on health reports.

use app::ops::StoredReport;
use fleet::AppliedReport;
use proto::site;
use tonic::Request;

use super::convert::{SiteResult, respond};
use crate::api::{
    call::Callers as _,
    health_reports::reports_to_proto,
    site::{service::SiteService, summary::time_text},
};

pub(super) async fn put_report(
    service: &SiteService,
    request: Request<site::PutReportRequest>,
) -> SiteResult<site::PutReportResponse> {
    let (caller, request) = service.split(request);
    let stored = service.ops.put_operator_report(&caller, request).await;
    respond(stored.map(|StoredReport { source, replaced, expires_at }| site::PutReportResponse {
        source,
        replaced,
        expires_at: time_text(expires_at),
    }))
}

pub(super) async fn list_report_expiries(
    service: &SiteService,
    request: Request<site::ReportSubject>,
) -> SiteResult<site::ReportExpiries> {
    let (caller, request) = service.split(request);
    let reports = service.ops.reports_on(&caller, &request.subject).await;
    let expiry = |AppliedReport { report, .. }| Some((report.source, report.expires_at?.to_string()));
    respond(
        reports.map(|reports| site::ReportExpiries { expires_at: reports.into_iter().filter_map(expiry).collect() }),
    )
}

pub(super) async fn insert_rack_report(
    service: &SiteService,
    request: Request<site::InsertRackReportRequest>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.insert_rack_report(&caller, &request.rack, request.health_report_entry).await)
}

pub(super) async fn remove_rack_report(
    service: &SiteService,
    request: Request<site::RemoveRackReportRequest>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.remove_rack_report(&caller, &request.rack, &request.source).await)
}

pub(super) async fn list_rack_reports(
    service: &SiteService,
    request: Request<site::ListRackReportsRequest>,
) -> SiteResult<proto::forge::ListHealthReportResponse> {
    let (caller, request) = service.split(request);
    respond(service.ops.rack_reports(&caller, &request.rack).await.map(reports_to_proto))
}
