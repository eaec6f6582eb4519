//! Stores, lists and deletes images and SSH keys by name.

use std::sync::Arc;

use fleet::{ImageUrl, ItemContent, NamedItem, SiteCache};
use proto::{forge::DiskImage, tenants};

use super::os::normalize_image;
use crate::{
    input::ssh_key::check_key,
    ops::{
        bounds::item_bytes,
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::{DetailedError, invalid_field, name_taken},
        error::OpError,
        fields::check_name,
        paging::Page,
        reason::Reason,
        tenant_name::{Owner, TenantName},
        tenants::accounts::stored_tenant,
    },
};

impl Operations {
    /// Stores an image of a tenant, or of the site.
    pub async fn put_image_detailed(
        &self,
        caller: &Caller,
        request: tenants::Image,
    ) -> Result<tenants::Image, DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let tenants::Image { name, tenant, url, sha256, sha512, ca_pem, disk } = request;
        if url.contains("***") {
            return Err(invalid_field("url", "has `***` as in a response: give all of it"));
        }
        let mut image = DiskImage { url, sha256, sha512, ca_pem, disk };
        normalize_image(&mut image, "")?;
        let item = self.put_item(caller, &tenant, name, ItemContent::Image(image.clone())).await?;
        Ok(image_view(caller, &item, &image))
    }

    /// Stores a public key of a tenant.
    pub async fn put_ssh_key_detailed(
        &self,
        caller: &Caller,
        request: tenants::SshKey,
    ) -> Result<tenants::SshKey, DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let public_key = check_key(&request.public_key).map_err(|error| invalid_field("public_key", error))?;
        if caller.tenant_for("tenant", &request.tenant)?.is_none() {
            return Err(invalid_field("tenant", "is missing"));
        }
        let item =
            self.put_item(caller, &request.tenant, request.name, ItemContent::SshKey(public_key.clone())).await?;
        Ok(tenants::SshKey { name: item.name, tenant: item.tenant, public_key })
    }

    async fn put_item(
        &self,
        caller: &Caller,
        tenant: &str,
        name: String,
        content: ItemContent,
    ) -> Result<NamedItem, DetailedError> {
        check_name("name", &name)?;
        // A request tells a key from the name of one by that.
        if name.contains(' ') {
            return Err(invalid_field("name", "must not have a space"));
        }
        let owner = owner_for(caller, tenant)?;
        let item = NamedItem::new(owner.as_stored().to_owned(), name, content);
        let cached = self.store.cached().await?.items.get(owner.as_stored());
        self.check_item_bounds(caller, cached.iter().map(Arc::as_ref), &item)?;
        let mut tx = self.begin(caller).await?;
        if let Owner::Tenant(tenant) = &owner {
            stored_tenant(&mut tx, tenant.as_str()).await?;
        }
        let stored = tx.items_of(owner.as_stored()).await?;
        if caller.only_creates() && stored.iter().any(|it| is(it, item.content.kind(), &item.name)) {
            return Err(name_taken(&format!("an {}", item.content.kind()), &item.name));
        }
        self.check_item_bounds(caller, stored.iter(), &item)?;
        if !stored.contains(&item) {
            tx.put_item(&item).await?;
        }
        tx.describe_for(&item.tenant, format!("set {}", describe(&item, &owner)));
        tx.commit_if_changed().await?;
        Ok(item)
    }

    /// Deletes an image or a key. `kind` is one of [`ItemContent`].
    pub async fn delete_item_detailed(
        &self,
        caller: &Caller,
        kind: &str,
        request: &tenants::NamedRef,
    ) -> Result<(), DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let owner = owner_for(caller, &request.tenant)?;
        crate::ops::fields::short_text("tenant", owner.as_stored())?;
        let mut tx = self.begin(caller).await?;
        let who = if owner == Owner::Site { "the site" } else { "the tenant" };
        let missing = || OpError::NotFound(format!("{who} has no {kind} `{}`", request.name.escape_default()));
        let item = tx
            .items_of(owner.as_stored())
            .await?
            .into_iter()
            .find(|it| is(it, kind, &request.name))
            .ok_or_else(missing)?;
        tx.remove_item(&item).await?;
        tx.describe_for(&item.tenant, format!("deleted {}", describe(&item, &owner)));
        Ok(tx.commit().await?)
    }

    /// Returns the image that a name means for a tenant: its own, or else the site's.
    pub async fn image(&self, caller: &Caller, request: &tenants::NamedRef) -> Result<tenants::Image, DetailedError> {
        for item in self.items_named(caller, request).await? {
            if let ItemContent::Image(image) = &item.content {
                return Ok(image_view(caller, &item, image));
            }
        }
        Err(store::StoreError::missing(ItemContent::IMAGE, request.name.escape_default()).into())
    }

    /// Returns one public key of a tenant.
    pub async fn ssh_key(
        &self,
        caller: &Caller,
        request: &tenants::NamedRef,
    ) -> Result<tenants::SshKey, DetailedError> {
        for item in self.items_named(caller, request).await? {
            if let ItemContent::SshKey(key) = &item.content {
                return Ok(tenants::SshKey {
                    name: item.name.clone(),
                    tenant: item.tenant.clone(),
                    public_key: key.clone(),
                });
            }
        }
        Err(store::StoreError::missing(ItemContent::SSH_KEY, request.name.escape_default()).into())
    }

    async fn items_named(
        &self,
        caller: &Caller,
        request: &tenants::NamedRef,
    ) -> Result<Vec<Arc<NamedItem>>, DetailedError> {
        caller.require(Permission::ReadBelongings)?;
        let owner = owner_for(caller, &request.tenant)?;
        let cache = self.store.cached().await?;
        let mut items = match &owner {
            Owner::Tenant(tenant) => usable(&cache, tenant),
            Owner::Site => cache.items.get(owner.as_stored()),
        };
        items.retain(|item| item.name == request.name);
        Ok(items)
    }

    /// The images that a tenant can use, or all.
    pub async fn images_detailed(&self, caller: &Caller, tenant: &str) -> Result<Vec<tenants::Image>, DetailedError> {
        let all = tenants::TenantRef { tenant: tenant.to_owned(), ..Default::default() };
        Ok(self.image_page(caller, &all).await?.images)
    }

    /// Returns a page of the images that a tenant can use, or of all.
    pub async fn image_page(
        &self,
        caller: &Caller,
        request: &tenants::TenantRef,
    ) -> Result<tenants::Images, DetailedError> {
        let view = |item: &Arc<NamedItem>| match &item.content {
            ItemContent::Image(image) => Some(image_view(caller, item, image)),
            _ => None,
        };
        let (items, next_page_token) = self.item_page(caller, ItemContent::IMAGE, request).await?;
        Ok(tenants::Images { images: items.iter().filter_map(view).collect(), next_page_token })
    }

    /// The keys of a tenant, or all.
    pub async fn ssh_keys_detailed(
        &self,
        caller: &Caller,
        tenant: &str,
    ) -> Result<Vec<tenants::SshKey>, DetailedError> {
        let all = tenants::TenantRef { tenant: tenant.to_owned(), ..Default::default() };
        Ok(self.ssh_key_page(caller, &all).await?.ssh_keys)
    }

    /// Returns a page of the keys of a tenant, or of all.
    pub async fn ssh_key_page(
        &self,
        caller: &Caller,
        request: &tenants::TenantRef,
    ) -> Result<tenants::SshKeys, DetailedError> {
        let view = |item: &Arc<NamedItem>| match &item.content {
            ItemContent::SshKey(key) => {
                Some(tenants::SshKey { name: item.name.clone(), tenant: item.tenant.clone(), public_key: key.clone() })
            }
            _ => None,
        };
        let (items, next_page_token) = self.item_page(caller, ItemContent::SSH_KEY, request).await?;
        Ok(tenants::SshKeys { ssh_keys: items.iter().filter_map(view).collect(), next_page_token })
    }

    /// Returns a page by tenant and name, and the next page's token. In one tenant's list, the site's items come last.
    async fn item_page(
        &self,
        caller: &Caller,
        kind: &'static str,
        request: &tenants::TenantRef,
    ) -> Result<(Vec<Arc<NamedItem>>, String), DetailedError> {
        let mut items = self.items(caller, &request.tenant).await?;
        items.retain(|item| item.content.kind() == kind);
        let is_for_one_tenant = caller.tenant_for("tenant", &request.tenant)?.is_some();
        let key = |item: &Arc<NamedItem>| {
            let comes_last = is_for_one_tenant && item.tenant == Owner::Site.as_stored();
            (comes_last, item.tenant.clone(), item.name.clone())
        };
        let page = Page::new(kind, &request.page_token, request.page_size);
        page.pick_fitting(items, key, |item| item_bytes(item))
    }

    async fn items(&self, caller: &Caller, tenant: &str) -> Result<Vec<Arc<NamedItem>>, DetailedError> {
        caller.require(Permission::ReadBelongings)?;
        let tenant = caller.tenant_for("tenant", tenant)?;
        let cache = self.store.cached().await?;
        match tenant {
            Some(tenant) => Ok(usable(&cache, &tenant)),
            None => Ok(cache.items.all()),
        }
    }
}

/// Returns whose item a request changes. It is the site's only if an unbound caller names no tenant.
fn owner_for(caller: &Caller, named: &str) -> Result<Owner, DetailedError> {
    Ok(caller.tenant_for("tenant", named)?.map_or(Owner::Site, Owner::Tenant))
}

/// What a name of a tenant's request stands for. `field` has the name.
pub(in crate::ops) fn content_of(
    site: &SiteCache,
    tenant: &TenantName,
    kind: &str,
    field: &str,
    name: &str,
) -> Result<ItemContent, DetailedError> {
    let mut all = usable(site, tenant);
    all.retain(|item| item.content.kind() == kind);
    let found = all.iter().find(|item| item.name == name).map(|item| item.content.clone());
    found.ok_or_else(|| unknown(field, kind, name, all.iter().map(|item| item.name.as_str())))
}

/// The refusal of a name that is none of the known ones.
pub(in crate::ops) fn unknown<'a>(
    field: &str,
    kind: &str,
    name: &str,
    known: impl Iterator<Item = &'a str>,
) -> DetailedError {
    let known = Vec::from_iter(known);
    let name = format!("{:.80}", name.escape_default().to_string());
    let error = match (name.as_str(), known.as_slice()) {
        (_, []) => format!("there is no {kind} yet"),
        ("", _) => format!("is missing: give one of {}", known.join(", ")),
        _ => format!("there is no {kind} `{name}`{}", types::did_you_mean(&name, &known)),
    };
    invalid_field(field, error).because(Reason::UnknownName)
}

/// A tenant's own, and then the site's.
fn usable(site: &SiteCache, tenant: &TenantName) -> Vec<Arc<NamedItem>> {
    [site.items.get(tenant.as_str()), site.items.get(Owner::Site.as_stored())].concat()
}

fn is(item: &NamedItem, kind: &str, name: &str) -> bool {
    item.content.kind() == kind && item.name == name
}

fn describe(item: &NamedItem, owner: &Owner) -> String {
    format!("{} {} of {owner}", item.content.kind(), item.name)
}

/// A URL's path can be a secret too, which a viewer does not get.
fn image_view(caller: &Caller, item: &NamedItem, image: &DiskImage) -> tenants::Image {
    let may_use = caller.may(Permission::ManageInstances);
    tenants::Image {
        name: item.name.clone(),
        tenant: item.tenant.clone(),
        url: if may_use { ImageUrl::masked(&image.url) } else { ImageUrl::outline(&image.url) },
        sha256: image.sha256.clone(),
        sha512: image.sha512.clone(),
        ca_pem: image.ca_pem.clone(),
        disk: image.disk.clone(),
    }
}
