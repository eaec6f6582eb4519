//! The calls on VPCs, segments and addresses.

use app::ops::{Caller, OpError, Page};
use fleet::Vpc;
use proto::site;
use tonic::{Request, Response};

use super::convert::{SiteResult, reasoned, respond};
use crate::api::{
    call::{Callers as _, site_status, warned},
    site::{
        addresses::{address_page, all_addresses, parse_address},
        service::SiteService,
        vpcs::{peered_vpc_to_proto, segment_to_proto},
    },
};

pub(super) async fn create_vpc(
    service: &SiteService,
    request: Request<site::CreateVpcRequest>,
) -> SiteResult<site::Vpc> {
    let (caller, request) = service.split(request);
    let warning = service.ops.new_tenant_warning(&caller, &request.tenant_organization_id);
    let created = async {
        let vpc = service.ops.create_vpc_detailed(&caller, &request).await?;
        Ok(whole_vpc(service, &caller, vpc, Vec::new()).await?)
    };
    warned(warning, reasoned(created.await))
}

/// Returns all that the API shows of a VPC. `peers` are the names of those that the caller sees.
async fn whole_vpc(service: &SiteService, caller: &Caller, vpc: Vpc, peers: Vec<String>) -> Result<site::Vpc, OpError> {
    let mut shown = peered_vpc_to_proto((vpc.clone(), peers));
    shown.foreign_peers = service.ops.foreign_peers(caller, &vpc).await?;
    service.ops.vpc_state(&vpc).await?.clone_into(&mut shown.state);
    service.ops.show_vpc_dns(&vpc, &mut shown).await?;
    shown.labels = service.ops.vpc_labels(&vpc).await?;
    Ok(shown)
}

pub(super) async fn list_vpcs(
    service: &SiteService,
    request: Request<site::ListVpcsRequest>,
) -> SiteResult<site::ListVpcsResponse> {
    let (caller, request) = service.split(request);
    let page = Page::new("vpcs", &request.page_token, request.page_size);
    let (listed, next_page_token) = service.ops.vpc_page(&caller, &request.tenant, page).await.map_err(site_status)?;
    let mut vpcs = Vec::new();
    for (vpc, peers) in listed {
        vpcs.push(whole_vpc(service, &caller, vpc, peers).await.map_err(site_status)?);
    }
    Ok(Response::new(site::ListVpcsResponse { vpcs, next_page_token }))
}

pub(super) async fn get_vpc(service: &SiteService, request: Request<site::VpcRef>) -> SiteResult<site::Vpc> {
    let (caller, request) = service.split(request);
    let (vpc, peers) = service.ops.vpc(&caller, &request.vpc).await.map_err(site_status)?;
    respond(whole_vpc(service, &caller, vpc, peers).await)
}

pub(super) async fn update_vpc(
    service: &SiteService,
    request: Request<site::UpdateVpcRequest>,
) -> SiteResult<site::Vpc> {
    let (caller, request) = service.split(request);
    let id = service.ops.update_vpc_detailed(&caller, &request).await.map_err(site_status)?;
    let (vpc, peers) = service.ops.vpc(&caller, &id.to_string()).await.map_err(site_status)?;
    respond(whole_vpc(service, &caller, vpc, peers).await)
}

pub(super) async fn delete_vpc(service: &SiteService, request: Request<site::DeleteVpcRequest>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.delete_vpc(&caller, &request.vpc).await)
}

pub(super) async fn peer_vpcs(service: &SiteService, request: Request<site::PeerVpcsRequest>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.peer_vpcs_detailed(&caller, &request).await)
}

pub(super) async fn set_vpc_source_check(
    service: &SiteService,
    request: Request<site::SetVpcSourceCheckRequest>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.set_source_check(&caller, &request).await)
}

pub(super) async fn explain_reach(
    service: &SiteService,
    request: Request<site::ReachRequest>,
) -> SiteResult<site::Reach> {
    let (caller, request) = service.split(request);
    respond(service.ops.explain_reach(&caller, request).await)
}

pub(super) async fn create_segment(
    service: &SiteService,
    request: Request<site::CreateSegmentRequest>,
) -> SiteResult<site::Segment> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.create_segment_detailed(&caller, &request).await.map(|segment| segment_to_proto(&segment)))
}

pub(super) async fn delete_segment(
    service: &SiteService,
    request: Request<site::DeleteSegmentRequest>,
) -> SiteResult<site::DeleteSegmentResponse> {
    let (caller, request) = service.split(request);
    let held = service.ops.delete_segment(&caller, request).await;
    respond(held.map(|held| site::DeleteSegmentResponse { held: held.unwrap_or_default() }))
}

pub(super) async fn list_addresses(
    service: &SiteService,
    request: Request<site::ListAddressesRequest>,
) -> SiteResult<site::ListAddressesResponse> {
    Ok(Response::new(all_addresses(&service.for_reader(request).await?.0)))
}

pub(super) async fn list_address_page(
    service: &SiteService,
    request: Request<site::AddressPageRequest>,
) -> SiteResult<site::AddressPage> {
    let (cache, request) = service.for_reader(request).await?;
    reasoned(address_page(&cache, &request))
}

pub(super) async fn list_leases(
    service: &SiteService,
    request: Request<site::ListLeasesRequest>,
) -> SiteResult<site::ListLeasesResponse> {
    let (cache, request) = service.for_reader(request).await?;
    respond(service.leases(&cache, &request))
}

pub(super) async fn list_claims(
    service: &SiteService,
    request: Request<site::ListClaimsRequest>,
) -> SiteResult<site::ListClaimsResponse> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.claim_page(&caller, &request).await)
}

pub(super) async fn check_claims(
    service: &SiteService,
    request: Request<site::CheckClaimsRequest>,
) -> SiteResult<site::ClaimFindings> {
    let (caller, _) = service.split(request);
    respond(service.ops.check_claims(&caller).await)
}

pub(super) async fn list_pools(
    service: &SiteService,
    request: Request<site::ListPoolsRequest>,
) -> SiteResult<site::ListPoolsResponse> {
    let (cache, request) = service.for_reader(request).await?;
    reasoned(service.pools(&cache, &request))
}

pub(super) async fn release_address(
    service: &SiteService,
    request: Request<site::ReleaseAddressRequest>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    let address = parse_address(&request.address).map_err(site_status)?;
    respond(service.ops.release_address(&caller, address).await)
}
