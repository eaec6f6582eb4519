//! The calls on security groups.

use app::ops::Page;
use proto::site;
use tonic::Request;

use super::convert::{SiteResult, reasoned, respond};
use crate::api::{
    call::{Callers as _, site_status, warned},
    site::{
        security_groups::{group_to_proto, shown_group, update_group},
        service::SiteService,
    },
};

pub(super) async fn put_security_group(
    service: &SiteService,
    request: Request<site::SecurityGroup>,
) -> SiteResult<site::SecurityGroup> {
    let (caller, request) = service.split(request);
    let warning = service.ops.new_tenant_warning(&caller, &request.tenant_organization_id);
    let stored = service.ops.put_security_group_detailed(&caller, request).await;
    warned(warning, reasoned(stored.map(group_to_proto)))
}

pub(super) async fn update_security_group(
    service: &SiteService,
    request: Request<site::UpdateSecurityGroupRequest>,
) -> SiteResult<site::SecurityGroup> {
    let (caller, request) = service.split(request);
    reasoned(update_group(&service.ops, &caller, &request).await)
}

pub(super) async fn list_security_groups(
    service: &SiteService,
    request: Request<site::ListSecurityGroupsRequest>,
) -> SiteResult<site::ListSecurityGroupsResponse> {
    let (caller, request) = service.split(request);
    let page = Page::new("security-groups", &request.page_token, request.page_size);
    let (listed, next_page_token) =
        service.ops.security_group_page(&caller, &request.tenant, page).await.map_err(site_status)?;
    let mut groups = Vec::new();
    for group in listed {
        groups.push(shown_group(&service.ops, group).await.map_err(site_status)?);
    }
    respond(Ok(site::ListSecurityGroupsResponse { groups, next_page_token }))
}

pub(super) async fn get_security_group(
    service: &SiteService,
    request: Request<site::SecurityGroupRef>,
) -> SiteResult<site::SecurityGroup> {
    let (caller, request) = service.split(request);
    let group = service.ops.security_group(&caller, &request.name).await.map_err(site_status)?;
    respond(shown_group(&service.ops, group).await)
}

pub(super) async fn delete_security_group(
    service: &SiteService,
    request: Request<site::DeleteSecurityGroupRequest>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    if request.when_unused {
        return respond(service.ops.delete_security_group_when_unused(&caller, &request.name).await);
    }
    respond(service.ops.delete_security_group(&caller, &request.name).await)
}

pub(super) async fn attach_security_group(
    service: &SiteService,
    request: Request<site::AttachSecurityGroupRequest>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    let group = Some(request.group.as_str()).filter(|name| !name.is_empty());
    reasoned(service.ops.attach_security_group_detailed(&caller, &request.vpc, group).await)
}
