//! The calls on serial consoles.

use proto::site;
use tonic::Request;

use super::convert::{SiteResult, reasoned, respond};
use crate::{
    access::Admission,
    api::{
        call::Callers as _,
        site::{
            console::{self, ConsoleStream},
            service::SiteService,
        },
    },
};

pub(super) async fn open_host_console(
    service: &SiteService,
    request: Request<site::OpenHostConsoleRequest>,
) -> SiteResult<ConsoleStream> {
    let admission = Admission::of(&request);
    let (caller, request) = service.split(request);
    let viewer = service.consoles()?.open_host(&caller, &request).await;
    respond(viewer.map(|viewer| console::stream(viewer, admission, service.stop.clone())))
}

pub(super) async fn open_instance_console(
    service: &SiteService,
    request: Request<site::InstanceConsoleRequest>,
) -> SiteResult<ConsoleStream> {
    let admission = Admission::of(&request);
    let (caller, request) = service.split(request);
    let viewer = service.consoles()?.open_instance_detailed(&caller, &request.instance_id).await;
    reasoned(viewer.map(|viewer| console::stream(viewer, admission, service.stop.clone())))
}

pub(super) async fn write_console(
    service: &SiteService,
    request: Request<site::WriteConsoleRequest>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    reasoned(service.consoles()?.write_detailed(&caller, request).await)
}

pub(super) async fn get_host_console_log(
    service: &SiteService,
    request: Request<site::HostRef>,
) -> SiteResult<site::ConsoleLog> {
    let (caller, request) = service.split(request);
    respond(service.ops.host_console_log(&caller, &request.host).await)
}

pub(super) async fn read_instance_console_log(
    service: &SiteService,
    request: Request<site::InstanceConsoleRequest>,
) -> SiteResult<site::ConsoleLog> {
    let (caller, request) = service.split(request);
    reasoned(service.consoles()?.instance_log_detailed(&caller, &request.instance_id).await)
}
