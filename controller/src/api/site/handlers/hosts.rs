//! The calls on hosts.

use app::ops::{Page, host_labels};
use proto::site;
use tonic::Request;

use super::convert::{SiteResult, reasoned, respond};
use crate::{
    access::Admission,
    api::{
        call::{Callers as _, site_status},
        site::{
            discover::DiscoveryStream,
            host_watch::HostStream,
            hosts::{deleted_hosts_to_proto, history_to_proto},
            service::SiteService,
        },
    },
};

pub(super) async fn reset_counter(
    service: &SiteService,
    request: Request<site::ResetCounterRequest>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.reset_counter(&caller, &request).await)
}

pub(super) async fn pass_step(service: &SiteService, request: Request<site::PassStepRequest>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.pass_step(&caller, &request).await)
}

pub(super) async fn add_hosts(
    service: &SiteService,
    request: Request<site::AddHostsRequest>,
) -> SiteResult<site::AddHostsResponse> {
    let (caller, request) = service.split(request);
    let added = service.ops.add_hosts_with_warnings(&caller, &request.hosts).await;
    if let Some(explorer) = &service.explorer {
        explorer.wake();
    }
    respond(added)
}

pub(super) async fn update_host(
    service: &SiteService,
    request: Request<site::UpdateHostRequest>,
) -> SiteResult<site::HostPlan> {
    let (caller, request) = service.split(request);
    let updated = service.ops.update_host(&caller, &request).await;
    if let Some(explorer) = &service.explorer {
        explorer.wake();
    }
    respond(updated)
}

pub(super) async fn plan_hosts(
    service: &SiteService,
    request: Request<site::AddHostsRequest>,
) -> SiteResult<site::HostsPlan> {
    let (caller, request) = service.split(request);
    respond(service.ops.plan_hosts(&caller, &request.hosts).await.map(|hosts| site::HostsPlan { hosts }))
}

pub(super) async fn list_expected_hosts(
    service: &SiteService,
    request: Request<site::ListExpectedHostsRequest>,
) -> SiteResult<site::ExpectedHosts> {
    let (caller, request) = service.split(request);
    let page = Page::new("expected-hosts", &request.page_token, request.page_size);
    let all = service.ops.expected_hosts(&caller).await.map_err(site_status)?;
    let page = page.pick(all, |host| host.name.clone());
    reasoned(page.map(|(hosts, next_page_token)| site::ExpectedHosts { hosts, next_page_token }))
}

pub(super) async fn remove_expected_host(service: &SiteService, request: Request<site::HostRef>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.remove_expected_host(&caller, &request.host).await)
}

pub(super) async fn discover_hosts(
    service: &SiteService,
    request: Request<site::DiscoverHostsRequest>,
) -> SiteResult<DiscoveryStream> {
    let admission = Admission::of(&request);
    let (caller, request) = service.split(request);
    respond(service.discover(caller, admission, request))
}

pub(super) async fn list_hosts(
    service: &SiteService,
    request: Request<site::ListHostsRequest>,
) -> SiteResult<site::ListHostsResponse> {
    let (cache, request) = service.for_reader(request).await?;
    reasoned(service.list(&cache, request).await)
}

pub(super) async fn watch_hosts(
    service: &SiteService,
    request: Request<site::ListHostsRequest>,
) -> SiteResult<HostStream> {
    respond(service.stream_hosts(service.caller_of(&request), request.get_ref(), Admission::of(&request)).await)
}

pub(super) async fn list_deleted_hosts(service: &SiteService, request: Request<()>) -> SiteResult<site::DeletedHosts> {
    let caller = service.caller_of(&request);
    respond(service.ops.deleted_hosts(&caller).await.map(deleted_hosts_to_proto))
}

pub(super) async fn list_deleted_host_page(
    service: &SiteService,
    request: Request<site::DeletedHostPageRequest>,
) -> SiteResult<site::DeletedHostPage> {
    let (caller, request) = service.split(request);
    let page = Page::new("deleted-hosts", &request.page_token, request.page_size);
    let all = service.ops.deleted_hosts(&caller).await.map(deleted_hosts_to_proto).map_err(site_status)?;
    let page = page.pick(all.hosts, |host| (host.name.clone(), host.machine_id.clone()));
    reasoned(page.map(|(hosts, next_page_token)| site::DeletedHostPage { hosts, next_page_token }))
}

pub(super) async fn label_host(
    service: &SiteService,
    request: Request<site::LabelHostRequest>,
) -> SiteResult<site::HostLabels> {
    let (caller, request) = service.split(request);
    let host = service.ops.label_host(&caller, &request).await;
    respond(host.map(|host| site::HostLabels { labels: host_labels(&host) }))
}

pub(super) async fn search_hosts(
    service: &SiteService,
    request: Request<site::SearchHostsRequest>,
) -> SiteResult<site::SearchHostsResponse> {
    let (caller, request) = service.split(request);
    respond(service.ops.search_hosts(&caller, &request).await)
}

pub(super) async fn get_host(service: &SiteService, request: Request<site::HostRef>) -> SiteResult<site::HostDetail> {
    let (caller, request) = service.split(request);
    let details = service.ops.host_details(&caller, &request.host).await.map_err(site_status)?;
    let hardware = service.ops.host_hardware(&caller, &details.record).await;
    respond(hardware.map(|hardware| site::HostDetail { hardware, ..service.details_to_proto(details) }))
}

pub(super) async fn get_host_entry(
    service: &SiteService,
    request: Request<site::HostRef>,
) -> SiteResult<site::HostSpec> {
    let (caller, request) = service.split(request);
    respond(service.ops.host_entry(&caller, &request.host).await)
}

pub(super) async fn explain_host(
    service: &SiteService,
    request: Request<site::HostRef>,
) -> SiteResult<site::Explanation> {
    let (cache, request) = service.for_reader(request).await?;
    respond(service.explain(&cache, request).await)
}

pub(super) async fn get_host_history(
    service: &SiteService,
    request: Request<site::HostHistoryRequest>,
) -> SiteResult<site::HostHistory> {
    let (caller, request) = service.split(request);
    let (transitions, events) =
        service.ops.host_history(&caller, &request.host, request.limit).await.map_err(site_status)?;
    let cycles = service.ops.host_cycles(&caller, &request.host).await;
    respond(cycles.map(|cycles| history_to_proto(transitions, events, cycles, request.with_snapshots)))
}

pub(super) async fn request_host(service: &SiteService, request: Request<site::HostRequest>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.submit_host_request(&caller, request, None).await)
}

pub(super) async fn request_host_if(service: &SiteService, request: Request<site::PlannedRequest>) -> SiteResult<()> {
    let (caller, mut plan) = service.split(request);
    respond(service.submit_host_request(&caller, plan.request.take().unwrap_or_default(), Some(&plan)).await)
}

pub(super) async fn report_host_event(service: &SiteService, request: Request<site::HostEvent>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    let kind = request.kind.clone();
    respond(service.ops.report_event(&caller, request).await.inspect_err(|error| service.log_stale_event(&kind, error)))
}

pub(super) async fn restore_host(service: &SiteService, request: Request<site::HostRef>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.restore_host(&caller, &request.host).await)
}
