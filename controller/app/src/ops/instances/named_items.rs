//! Stores, lists and deletes images and SSH keys by name.

use std::sync::Arc;

use fleet::{ImageUrl, ItemContent, NamedItem, SiteCache};
use proto::{forge::DiskImage, tenants};

use super::os::normalize_image;
use crate::{
    input::ssh_key::check_key,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::{DetailedError, invalid_field},
        error::OpError,
        fields::check_name,
        reason::Reason,
        tenant_name::{Owner, TenantName},
        tenants::accounts::stored_tenant,
    },
};

/// Limit for the images and keys of a tenant together.
const MAX_ITEMS: usize = 500;

impl Operations {
    /// Stores an image of a tenant, or of the site.
    pub async fn put_image_detailed(
        &self,
        caller: &Caller,
        request: tenants::Image,
    ) -> Result<tenants::Image, DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let tenants::Image { name, tenant, url, sha256, sha512 } = request;
        if url.contains("***") {
            return Err(invalid_field("url", "has `***` as in a response: give all of it"));
        }
        let mut image = DiskImage { url, sha256, sha512, ..DiskImage::default() };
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
        let mut tx = self.begin(caller).await?;
        if let Owner::Tenant(tenant) = &owner {
            stored_tenant(&mut tx, tenant.as_str()).await?;
        }
        let others =
            tx.items_of(owner.as_stored()).await?.iter().filter(|it| !is(it, item.content.kind(), &item.name)).count();
        caller.check_tenant_limit(|| others, MAX_ITEMS, "images and keys")?;
        tx.put_item(&item).await?;
        tx.describe(format!("set {}", describe(&item, &owner)));
        tx.commit().await?;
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
        tx.describe(format!("deleted {}", describe(&item, &owner)));
        Ok(tx.commit().await?)
    }

    /// The images that a tenant can use, or all.
    pub async fn images_detailed(&self, caller: &Caller, tenant: &str) -> Result<Vec<tenants::Image>, DetailedError> {
        let view = |item: &Arc<NamedItem>| match &item.content {
            ItemContent::Image(image) => Some(image_view(caller, item, image)),
            _ => None,
        };
        Ok(self.items(caller, tenant).await?.iter().filter_map(view).collect())
    }

    /// The keys of a tenant, or all.
    pub async fn ssh_keys_detailed(
        &self,
        caller: &Caller,
        tenant: &str,
    ) -> Result<Vec<tenants::SshKey>, DetailedError> {
        let view = |item: &Arc<NamedItem>| match &item.content {
            ItemContent::SshKey(key) => {
                Some(tenants::SshKey { name: item.name.clone(), tenant: item.tenant.clone(), public_key: key.clone() })
            }
            _ => None,
        };
        Ok(self.items(caller, tenant).await?.iter().filter_map(view).collect())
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
    let (known, name) = (Vec::from_iter(known), format!("{:.80}", name.escape_default().to_string()));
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
    let may_use = caller.role().has(Permission::ManageInstances);
    tenants::Image {
        name: item.name.clone(),
        tenant: item.tenant.clone(),
        url: if may_use { ImageUrl::masked(&image.url) } else { ImageUrl::outline(&image.url) },
        sha256: image.sha256.clone(),
        sha512: image.sha512.clone(),
    }
}
