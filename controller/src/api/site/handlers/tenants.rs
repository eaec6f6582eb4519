//! The calls on tenants, their images and their SSH keys.

use fleet::ItemContent;
use proto::tenants;
use tonic::Request;

use super::convert::{SiteResult, reasoned};
use crate::api::{
    call::{Callers as _, warned},
    site::service::SiteService,
};

pub(super) async fn create_tenant(
    service: &SiteService,
    request: Request<tenants::CreateTenantRequest>,
) -> SiteResult<tenants::Tenant> {
    let (caller, request) = service.split(request);
    warned(
        service.ops.block_warning(&request.blocks),
        reasoned(service.ops.create_tenant_detailed(&caller, request).await),
    )
}

pub(super) async fn list_tenants(
    service: &SiteService,
    request: Request<tenants::ListTenantsRequest>,
) -> SiteResult<tenants::Tenants> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.tenants_detailed(&caller, &request).await)
}

pub(super) async fn get_tenant(
    service: &SiteService,
    request: Request<tenants::TenantRef>,
) -> SiteResult<tenants::Tenant> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.tenant(&caller, &request.tenant).await.map_err(Into::into))
}

pub(super) async fn update_tenant(
    service: &SiteService,
    request: Request<tenants::UpdateTenantRequest>,
) -> SiteResult<tenants::Tenant> {
    let (caller, request) = service.split(request);
    warned(
        service.ops.block_warning(&request.add_blocks),
        reasoned(service.ops.update_tenant_detailed(&caller, request).await),
    )
}

pub(super) async fn delete_tenant(service: &SiteService, request: Request<tenants::TenantRef>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.delete_tenant_detailed(&caller, &request.tenant).await)
}

pub(super) async fn list_usage(
    service: &SiteService,
    request: Request<tenants::ListUsageRequest>,
) -> SiteResult<tenants::UsageRecords> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.usage_detailed(&caller, &request).await)
}

pub(super) async fn list_instance_types(
    service: &SiteService,
    request: Request<tenants::TenantRef>,
) -> SiteResult<tenants::InstanceTypes> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.instance_type_page(&caller, &request).await)
}

pub(super) async fn put_image(service: &SiteService, request: Request<tenants::Image>) -> SiteResult<tenants::Image> {
    let (caller, request) = service.split(request);
    let warning = service.ops.image_warning(&caller, &request);
    warned(warning, reasoned(service.ops.put_image_detailed(&caller, request).await))
}

pub(super) async fn get_image(
    service: &SiteService,
    request: Request<tenants::NamedRef>,
) -> SiteResult<tenants::Image> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.image(&caller, &request).await)
}

pub(super) async fn get_ssh_key(
    service: &SiteService,
    request: Request<tenants::NamedRef>,
) -> SiteResult<tenants::SshKey> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.ssh_key(&caller, &request).await)
}

pub(super) async fn list_images(
    service: &SiteService,
    request: Request<tenants::TenantRef>,
) -> SiteResult<tenants::Images> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.image_page(&caller, &request).await)
}

pub(super) async fn delete_image(service: &SiteService, request: Request<tenants::NamedRef>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.delete_item_detailed(&caller, ItemContent::IMAGE, &request).await)
}

pub(super) async fn put_ssh_key(
    service: &SiteService,
    request: Request<tenants::SshKey>,
) -> SiteResult<tenants::SshKey> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.put_ssh_key_detailed(&caller, request).await)
}

pub(super) async fn list_ssh_keys(
    service: &SiteService,
    request: Request<tenants::TenantRef>,
) -> SiteResult<tenants::SshKeys> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.ssh_key_page(&caller, &request).await)
}

pub(super) async fn delete_ssh_key(service: &SiteService, request: Request<tenants::NamedRef>) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.delete_item_detailed(&caller, ItemContent::SSH_KEY, &request).await)
}
