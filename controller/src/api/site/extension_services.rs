//! Lists extension services.

use app::ops::{DetailedError, OpError, Page};
use fleet::{ExtensionService, SiteCache};
use proto::site;
use store::StoreError;

pub(super) fn service_versions(
    site: &SiteCache,
    id_or_name: &str,
) -> Result<site::ListExtensionServicesResponse, OpError> {
    let mut versions = site.services.all();
    versions.retain(|version| version.name == id_or_name || version.id.to_string() == id_or_name);
    versions.sort_by_key(|service| service.version.number());
    let services: Vec<_> = versions.iter().map(|service| service_to_proto(service)).collect();
    if services.is_empty() {
        return Err(StoreError::missing("extension service", id_or_name.escape_default()).into());
    }
    Ok(site::ListExtensionServicesResponse { services, next_page_token: String::new() })
}

pub(super) fn services(
    site: &SiteCache,
    request: &site::ListExtensionServicesRequest,
) -> Result<site::ListExtensionServicesResponse, DetailedError> {
    let all = site.services.all();
    let page = Page::new("extension-services", &request.page_token, request.page_size);
    let (services, next_page_token) = page.pick(all, |it| (it.name.clone(), it.version.number()))?;
    let services = services.iter().map(|service| service_to_proto(service)).collect();
    Ok(site::ListExtensionServicesResponse { services, next_page_token })
}

pub(super) fn service_to_proto(service: &ExtensionService) -> site::ExtensionService {
    site::ExtensionService {
        id: service.id.to_string(),
        name: service.name.clone(),
        tenant_organization_id: service.tenant.clone(),
        version: service.version.to_string(),
    }
}
