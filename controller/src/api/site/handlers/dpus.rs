//! The calls on DPUs and their enrolment.

use std::time::Duration;

use app::ops::IssuedToken;
use proto::site;
use tonic::Request;

use super::convert::{SiteResult, reasoned, respond};
use crate::api::{
    call::{Callers as _, site_status},
    issuer::no_issuer,
    site::service::SiteService,
};

pub(super) async fn list_dpus(
    service: &SiteService,
    request: Request<site::ListDpusRequest>,
) -> SiteResult<site::ListDpusResponse> {
    let (cache, request) = service.for_reader(request).await?;
    reasoned(service.dpus(&cache, request).await)
}

pub(super) async fn get_dpu(service: &SiteService, request: Request<site::DpuRef>) -> SiteResult<site::DpuStatus> {
    let (cache, request) = service.for_reader(request).await?;
    respond(service.dpu(&cache, &request.dpu))
}

pub(super) async fn forget_dpu(
    service: &SiteService,
    request: Request<site::ForgetDpuRequest>,
) -> SiteResult<site::ForgetDpuResponse> {
    let (caller, request) = service.split(request);
    let agent_version = service.ops.remove_dpu(&caller, &request.dpu).await.map_err(site_status)?;
    respond(Ok(site::ForgetDpuResponse { isolates: agent_version.starts_with(proto::AGENT), agent_version }))
}

pub(super) async fn create_enrolment_token(
    service: &SiteService,
    request: Request<site::CreateTokenRequest>,
) -> SiteResult<site::CreatedToken> {
    let (caller, request) = service.split(request);
    if !service.signs_certificates {
        return respond(Err(no_issuer()));
    }
    let dpus = request.dpus.unwrap_or_default();
    let valid = Duration::from_secs(request.valid_seconds);
    let issued = service.ops.create_enrolment_token(&caller, &dpus, valid).await;
    respond(issued.map(|IssuedToken { token, expires_at, dpus }| site::CreatedToken {
        token: token.reveal(),
        expires_at: expires_at.to_string(),
        dpus,
    }))
}

pub(super) async fn revoke_enrolment_tokens(
    service: &SiteService,
    request: Request<site::DpuChoice>,
) -> SiteResult<site::RevokedTokens> {
    let (caller, request) = service.split(request);
    respond(service.ops.revoke_enrolment_tokens(&caller, &request).await.map(|dpus| site::RevokedTokens { dpus }))
}

pub(super) async fn accept_dpu(service: &SiteService, request: Request<site::AcceptDpuRequest>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.accept_dpu(&caller, &request.dpu).await)
}
