//! The calls on rule packs and their canaries.

use proto::site;
use store::CanaryOutcome;
use tonic::{Request, Response};

use super::convert::{SiteResult, reasoned, respond};
use crate::api::{
    call::Callers as _,
    site::{
        canary::canary_to_proto,
        rule_packs::{canaries_to_proto, facts_to_proto, files_to_proto, replay_to_proto, verdict_to_proto},
        service::SiteService,
    },
};

pub(super) async fn list_rule_packs(
    service: &SiteService,
    request: Request<site::ListRulePacksRequest>,
) -> SiteResult<site::ListRulePacksResponse> {
    let caller = service.caller_of(&request);
    respond(service.ops.pack_history(&caller).await.map(|(uses, canaries)| site::ListRulePacksResponse {
        packs: service.packs_to_proto(uses, true),
        canaries: canaries_to_proto(canaries),
    }))
}

pub(super) async fn list_rule_pack_activations(
    service: &SiteService,
    request: Request<site::ListRulePackActivationsRequest>,
) -> SiteResult<site::RulePackActivations> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.pack_activation_page(&caller, &request).await.map(|(uses, next_page_token)| {
        let packs = service.packs_to_proto(uses, request.page_token.is_empty());
        site::RulePackActivations { packs, next_page_token }
    }))
}

pub(super) async fn list_canaries(
    service: &SiteService,
    request: Request<site::ListCanariesRequest>,
) -> SiteResult<site::Canaries> {
    let (caller, request) = service.split(request);
    let page = service.ops.canary_page(&caller, &request).await;
    reasoned(page.map(|(page, next_page_token)| site::Canaries { canaries: canaries_to_proto(page), next_page_token }))
}

pub(super) async fn get_rule_pack(
    service: &SiteService,
    request: Request<site::GetRulePackRequest>,
) -> SiteResult<site::RulePackFiles> {
    let (caller, request) = service.split(request);
    let pack = service.ops.pack_files(&caller, &service.packs, &request.hash).await;
    respond(pack.map(|(hash, files)| files_to_proto(hash, files)))
}

pub(super) async fn list_facts(
    service: &SiteService,
    request: Request<site::ListFactsRequest>,
) -> SiteResult<site::ListFactsResponse> {
    service.for_reader(request).await?;
    Ok(Response::new(facts_to_proto()))
}

pub(super) async fn apply_rules(
    service: &SiteService,
    request: Request<site::ApplyRulesRequest>,
) -> SiteResult<site::ApplyRulesResponse> {
    let (caller, request) = service.split(request);
    respond(service.ops.apply_rules(&caller, &service.packs, request).await.map(verdict_to_proto))
}

pub(super) async fn replay_rules(
    service: &SiteService,
    request: Request<site::ReplayRulesRequest>,
) -> SiteResult<site::ReplayRulesResponse> {
    let (caller, request) = service.split(request);
    let is_of_all_hosts = request.host.is_empty();
    let replayed = service.ops.replay_rules(&caller, &service.packs, service.decisions.as_ref(), request).await;
    respond(replayed.map(|replayed| replay_to_proto(replayed, is_of_all_hosts)))
}

pub(super) async fn get_host_snapshot(
    service: &SiteService,
    request: Request<site::HostRef>,
) -> SiteResult<site::HostSnapshot> {
    let (cache, request) = service.for_reader(request).await?;
    respond(service.host_snapshot(&cache, &request.host))
}

pub(super) async fn rollback_rules(
    service: &SiteService,
    request: Request<site::RollbackRulesRequest>,
) -> SiteResult<site::ApplyRulesResponse> {
    let (caller, request) = service.split(request);
    respond(service.ops.roll_back_rules(&caller, &service.packs, &request).await.map(verdict_to_proto))
}

pub(super) async fn start_canary(
    service: &SiteService,
    request: Request<site::StartCanaryRequest>,
) -> SiteResult<site::ApplyRulesResponse> {
    let (caller, request) = service.split(request);
    respond(service.ops.start_canary(&caller, &service.packs, request).await.map(verdict_to_proto))
}

pub(super) async fn get_canary(
    service: &SiteService,
    request: Request<site::CanaryRequest>,
) -> SiteResult<site::Canary> {
    let caller = service.caller_of(&request);
    respond(service.ops.canary(&caller, &service.packs).await.map(canary_to_proto))
}

pub(super) async fn promote_canary(
    service: &SiteService,
    request: Request<site::CanaryRequest>,
) -> SiteResult<site::Canary> {
    let caller = service.caller_of(&request);
    respond(service.ops.end_canary(&caller, &service.packs, CanaryOutcome::Promoted).await.map(canary_to_proto))
}

pub(super) async fn abort_canary(
    service: &SiteService,
    request: Request<site::CanaryRequest>,
) -> SiteResult<site::Canary> {
    let caller = service.caller_of(&request);
    respond(service.ops.end_canary(&caller, &service.packs, CanaryOutcome::Aborted).await.map(canary_to_proto))
}
