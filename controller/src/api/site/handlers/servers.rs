//! The calls on tenants' servers.

use app::ops::system_warning;
use proto::{site, tenants};
use tonic::Request;

use super::convert::{SiteResult, reasoned};
use crate::access::Admission;
use crate::api::{
    call::{Callers as _, site_status, warned},
    site::service::SiteService,
};

pub(super) async fn create_servers(
    service: &SiteService,
    request: Request<tenants::CreateServersRequest>,
) -> SiteResult<tenants::Servers> {
    let (caller, request) = service.split(request);
    let warning = service.ops.creation_warning(&caller, &request);
    let created = service.ops.create_servers_detailed(&caller, &request).await;
    warned(warning, reasoned(created.map(|servers| tenants::Servers { servers, ..Default::default() })))
}

pub(super) async fn check_request(service: &SiteService, request: Request<site::RequestCheck>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    let warning = service.ops.check_request(&caller, request).await.map_err(site_status)?;
    warned(warning, reasoned(Ok(())))
}

pub(super) async fn list_servers(
    service: &SiteService,
    request: Request<tenants::ListServersRequest>,
) -> SiteResult<tenants::Servers> {
    let admission = Admission::of(&request);
    let (caller, request) = service.split(request);
    let listed = service.ops.list_servers_detailed(&caller, &request);
    if request.wait_for.is_empty() {
        return reasoned(listed.await);
    }
    // The caller's token can be revoked while it waits.
    tokio::select! {
        page = listed => admission.refusal().map_or_else(|| reasoned(page), Err),
        refusal = admission.lost() => Err(refusal),
    }
}

pub(super) async fn get_server(
    service: &SiteService,
    request: Request<tenants::ServerRef>,
) -> SiteResult<tenants::Server> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.server_detailed(&caller, &request).await)
}

pub(super) async fn update_server(
    service: &SiteService,
    request: Request<tenants::UpdateServerRequest>,
) -> SiteResult<tenants::Server> {
    let (caller, request) = service.split(request);
    let warning = request.next_system.as_ref().and_then(|next| system_warning(next.user_data(), next.install.as_ref()));
    warned(warning, reasoned(service.ops.update_server_detailed(&caller, &request).await))
}

pub(super) async fn stop_server(
    service: &SiteService,
    request: Request<tenants::ServerRef>,
) -> SiteResult<tenants::Server> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.set_server_power_detailed(&caller, &request, false).await)
}

pub(super) async fn shut_down_server(
    service: &SiteService,
    request: Request<tenants::ShutDownServerRequest>,
) -> SiteResult<tenants::Server> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.shut_down_server(&caller, request).await)
}

pub(super) async fn start_server(
    service: &SiteService,
    request: Request<tenants::ServerRef>,
) -> SiteResult<tenants::Server> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.set_server_power_detailed(&caller, &request, true).await)
}

pub(super) async fn delete_server(service: &SiteService, request: Request<tenants::ServerRef>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.delete_server_detailed(&caller, &request).await)
}

pub(super) async fn restart_server(
    service: &SiteService,
    request: Request<tenants::ServerRef>,
) -> SiteResult<tenants::Server> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.restart_server(&caller, &request).await)
}

pub(super) async fn reinstall_server(
    service: &SiteService,
    request: Request<tenants::ReinstallServerRequest>,
) -> SiteResult<tenants::Server> {
    let (caller, request) = service.split(request);
    let warning = service.ops.reinstallation_warning(&caller, &request);
    warned(warning, reasoned(service.ops.reinstall_server(&caller, &request).await))
}

pub(super) async fn return_broken_server(
    service: &SiteService,
    request: Request<tenants::ReturnBrokenServerRequest>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.return_broken_server(&caller, &request).await)
}
