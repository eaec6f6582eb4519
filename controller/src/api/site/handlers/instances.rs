//! The calls on instances and their extension services.

use app::ops::invalid_field;
use proto::site;
use tonic::Request;

use super::convert::{SiteResult, reasoned, respond};
use crate::api::{
    call::{Callers as _, site_status, warned},
    site::{
        extension_services::{service_to_proto, service_versions, services},
        instances::instance_history_to_proto,
        service::SiteService,
    },
};

pub(super) async fn put_extension_service(
    service: &SiteService,
    request: Request<site::PutExtensionServiceRequest>,
) -> SiteResult<site::ExtensionService> {
    let (caller, request) = service.split(request);
    let warning = service.ops.new_tenant_warning(&caller, &request.tenant_organization_id);
    warned(
        warning,
        respond(service.ops.put_extension_service(&caller, request).await.map(|stored| service_to_proto(&stored))),
    )
}

pub(super) async fn list_extension_services(
    service: &SiteService,
    request: Request<site::ListExtensionServicesRequest>,
) -> SiteResult<site::ListExtensionServicesResponse> {
    let (cache, request) = service.for_reader(request).await?;
    reasoned(services(&cache, &request))
}

pub(super) async fn get_extension_service(
    service: &SiteService,
    request: Request<site::ExtensionServiceRef>,
) -> SiteResult<site::ListExtensionServicesResponse> {
    let (cache, request) = service.for_reader(request).await?;
    respond(service_versions(&cache, &request.service))
}

pub(super) async fn delete_extension_service(
    service: &SiteService,
    request: Request<site::DeleteExtensionServiceRequest>,
) -> SiteResult<()> {
    let (caller, request) = service.split(request);
    respond(service.ops.delete_extension_service(&caller, &request.service).await)
}

pub(super) async fn list_instances(
    service: &SiteService,
    request: Request<site::ListInstancesRequest>,
) -> SiteResult<site::ListInstancesResponse> {
    let (caller, request) = service.split(request);
    reasoned(service.ops.list_instances_detailed(&caller, &request).await)
}

pub(super) async fn get_instance_history(
    service: &SiteService,
    request: Request<site::InstanceRef>,
) -> SiteResult<site::InstanceHistory> {
    let (caller, request) = service.split(request);
    let id = request.instance_id.parse().map_err(|error| site_status(invalid_field("instance_id", error)))?;
    respond(service.ops.instance_history(&caller, id).await.and_then(instance_history_to_proto))
}
