//! The calls on BMCs, their keys and their logins.

use app::ops::Page;
use proto::site;
use tonic::Request;

use super::convert::{SiteResult, reasoned, respond};
use crate::api::{
    call::{Callers as _, site_status},
    site::service::SiteService,
};

pub(super) async fn get_host_bmcs(
    service: &SiteService,
    request: Request<site::HostBmcsRequest>,
) -> SiteResult<site::HostBmcs> {
    let (cache, request) = service.for_reader(request).await?;
    respond(service.bmcs(&cache, request).await)
}

pub(super) async fn list_bmc_keys(
    service: &SiteService,
    request: Request<site::ListBmcKeysRequest>,
) -> SiteResult<site::BmcKeys> {
    let (caller, request) = service.split(request);
    let page = Page::new("bmc-keys", &request.page_token, request.page_size);
    let all = service.ops.bmc_keys(&caller, &request).await.map_err(site_status)?;
    let page = page.pick(all, |key| (key.machine.clone(), key.url.clone()));
    reasoned(page.map(|(keys, next_page_token)| site::BmcKeys { keys, next_page_token }))
}

pub(super) async fn accept_bmc_key(
    service: &SiteService,
    request: Request<site::AcceptBmcKeyRequest>,
) -> SiteResult<site::BmcKey> {
    let (caller, request) = service.split(request);
    respond(service.ops.accept_bmc_key(&caller, &request).await)
}

pub(super) async fn accept_bmc_accounts(service: &SiteService, request: Request<site::HostRef>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.accept_bmc_accounts(&caller, &request.host).await)
}

pub(super) async fn accept_named_bmc_accounts(
    service: &SiteService,
    request: Request<site::AcceptBmcAccountsRequest>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.accept_named_bmc_accounts(&caller, &request.host, &request.only).await)
}

pub(super) async fn retry_bmc_actions(service: &SiteService, request: Request<site::HostRef>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.retry_bmc_actions(&caller, &request.host).await)
}
