//! Finds and lists the public addresses that a caller sees.

use std::{net::Ipv4Addr, sync::Arc};

use fleet::{AmbiguousName, PublicAddress, SiteCache};
use proto::tenants;

use super::view::Viewer;
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::DetailedError,
    error::OpError,
    paging::{Page, PageSize},
    servers::find::find_server,
    tenant_name::TenantFilter,
    tenants::accounts::check_tenant_exists,
};

const PAGE_SIZE: PageSize = PageSize { default: 1_000, max: 1_000 };

impl Operations {
    /// Returns one public address.
    pub async fn public_address(
        &self,
        caller: &Caller,
        request: &tenants::PublicAddressRef,
    ) -> Result<tenants::PublicAddress, DetailedError> {
        caller.require(Permission::ReadBelongings)?;
        let cache = self.store.cached().await?;
        let public = find_address(&cache, caller, &request.tenant, &request.name)?;
        Ok(Viewer::new(self, &cache, caller).show(&public))
    }

    /// Returns a page of public addresses, by tenant and name.
    pub async fn public_addresses(
        &self,
        caller: &Caller,
        request: &tenants::ListPublicAddressesRequest,
    ) -> Result<tenants::PublicAddresses, DetailedError> {
        caller.require(Permission::ReadBelongings)?;
        let cache = self.store.cached().await?;
        let asked = TenantFilter::from_request(&request.tenant);
        let mut addresses = visible_addresses(&cache, caller, &asked)?;
        if !request.server.is_empty() {
            let server = find_server(&cache, caller, &asked, &request.server)?;
            addresses.retain(|public| public.instance == Some(server.id));
        }
        let page = Page::new("public addresses", &request.page_token, PAGE_SIZE.of(request.page_size));
        let key = |public: &Arc<PublicAddress>| (public.tenant.clone(), public.name.clone());
        let (page, next_page_token) = page.pick(addresses, key)?;
        let viewer = Viewer::new(self, &cache, caller);
        let mut public_addresses = Vec::new();
        for public in page {
            tokio::task::consume_budget().await;
            public_addresses.push(viewer.show(&public));
        }
        Ok(tenants::PublicAddresses { public_addresses, next_page_token })
    }
}

fn visible_addresses(
    cache: &SiteCache,
    caller: &Caller,
    asked: &TenantFilter,
) -> Result<Vec<Arc<PublicAddress>>, OpError> {
    match caller.narrow(asked) {
        None => Ok(Vec::new()),
        Some(TenantFilter::All) => Ok(cache.public_addresses.all()),
        Some(TenantFilter::Only(tenant)) => {
            check_tenant_exists(cache, caller, &tenant)?;
            Ok(cache.public_addresses.get(tenant.as_str()))
        }
    }
}

/// Returns the one public address that a request names. No name can be read as an address, because names have no dots.
pub(super) fn find_address(
    cache: &SiteCache,
    caller: &Caller,
    tenant: &str,
    name_or_address: &str,
) -> Result<PublicAddress, OpError> {
    let address = name_or_address.parse::<Ipv4Addr>().ok();
    let mut matches = visible_addresses(cache, caller, &TenantFilter::from_request(tenant))?;
    matches.retain(|public| public.name == name_or_address || Some(public.address) == address);
    let describe = |public: &Arc<PublicAddress>| (public.address.to_string(), format!("of {}", public.tenant));
    match AmbiguousName::check(name_or_address, "public address", matches, describe)? {
        Some(public) => Ok(Arc::unwrap_or_clone(public)),
        None => {
            let name = types::excerpt(name_or_address);
            Err(OpError::NotFound(format!("there is no public address `{}`", name.escape_default())))
        }
    }
}
