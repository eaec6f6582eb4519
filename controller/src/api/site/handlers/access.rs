//! The calls on callers, their tokens and the audit log.

use app::ops::{Page, Permission};
use proto::site;
use store::Author;
use tonic::{Request, Status};

use super::convert::{SiteResult, reasoned, respond};
use crate::{
    access::{Admission, Credentials},
    api::{
        call::{Callers as _, site_status},
        site::{api_tokens::token_to_proto, hosts::audit_events_to_proto, service::SiteService},
    },
};

pub(super) async fn get_caller(service: &SiteService, request: Request<()>) -> SiteResult<site::CallerTerms> {
    let caller = service.caller_of(&request);
    let Author { name, needs_reason, .. } = caller.author().cloned().unwrap_or_default();
    let own_tenant = match caller.tenant() {
        Some(name) => service.ops.tenant(&caller, name).await.ok(),
        None => None,
    };
    let terms = site::CallerTerms {
        name,
        needs_reason,
        tenant: caller.tenant().unwrap_or_default().to_owned(),
        reads_server_options: true,
        checks_by_allocation: true,
        only_reads: caller.only_reads(),
        tenant_created_at: own_tenant.unwrap_or_default().created_at,
        ..Default::default()
    };
    if caller.role().is_for_tenants() {
        return respond(Ok(terms));
    }
    caller.require(Permission::Read).map_err(site_status)?;
    let pause = service.ops.pause_notice().unwrap_or_default();
    let development_directory = service.development.to_string();
    respond(Ok(site::CallerTerms { pause, development_directory, ..terms }))
}

pub(super) async fn login_to_page(
    service: &SiteService,
    request: Request<site::PageLoginRequest>,
) -> SiteResult<site::PageLogin> {
    service.caller_of(&request).require(Permission::Read).map_err(site_status)?;
    respond(service.page_login(Admission::of(&request).credentials()))
}

pub(super) async fn create_api_token(
    service: &SiteService,
    request: Request<site::CreateApiTokenRequest>,
) -> SiteResult<site::CreatedApiToken> {
    let (caller, request) = service.split(request);
    let created = service.ops.create_api_token_detailed(&caller, request).await;
    reasoned(created.map(|(token, secret)| site::CreatedApiToken {
        token: Some(token_to_proto(&service.ops, token)),
        secret: secret.reveal(),
    }))
}

pub(super) async fn list_api_tokens(
    service: &SiteService,
    request: Request<site::ListApiTokensRequest>,
) -> SiteResult<site::ApiTokens> {
    let (caller, request) = service.split(request);
    let page = Page::new("tokens", &request.page_token, request.page_size);
    let all = service.ops.api_tokens(&caller).await.map_err(site_status)?;
    let listed = |token| token_to_proto(&service.ops, token);
    let page = page.pick(all.into_iter().map(listed), |token| token.name.clone());
    reasoned(page.map(|(tokens, next_page_token)| site::ApiTokens { tokens, next_page_token }))
}

pub(super) async fn confirm_api_tokens(
    service: &SiteService,
    request: Request<site::ConfirmApiTokensRequest>,
) -> SiteResult<site::ConfirmedApiTokens> {
    if matches!(Admission::of(&request).credentials(), Some(Credentials::Token(_) | Credentials::SignIn(_))) {
        return Err(Status::permission_denied("only an operator with a certificate confirms tokens: send no token"));
    }
    let (caller, request) = service.split(request);
    respond(service.ops.confirm_api_tokens(&caller, &request).await.map(|names| site::ConfirmedApiTokens { names }))
}

pub(super) async fn revoke_api_token(
    service: &SiteService,
    request: Request<site::ApiTokenRef>,
) -> SiteResult<site::RevokedApiTokens> {
    let (caller, request) = service.split(request);
    let revoked = if request.force {
        service.ops.force_api_token_revocation(&caller, &request.name).await
    } else {
        service.ops.revoke_api_token(&caller, &request.name).await
    };
    respond(revoked.map(|names| site::RevokedApiTokens { names }))
}

pub(super) async fn list_acts(
    service: &SiteService,
    request: Request<site::ListActsRequest>,
) -> SiteResult<site::ListActsResponse> {
    let (caller, request) = service.split(request);
    let page = service.ops.audit_events_detailed(&caller, &request).await;
    reasoned(page.map(|(events, next_page_token)| site::ListActsResponse {
        acts: audit_events_to_proto(events),
        next_page_token,
    }))
}
