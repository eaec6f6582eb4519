//! Tenants, and their images and SSH keys.

use std::sync::Arc;

use fleet::{NamedItem, Tenant};
use types::Timestamp;

use crate::{
    error::{Result, failed},
    sql::{Row, micros, to_json},
    writer::{CachedTable, Tx},
};

pub(super) const TENANTS: CachedTable<Tenant> =
    CachedTable { name: "tenants", key: "name", order: "name", read: read_tenant, collection: |site| &site.tenants };

pub(super) const ITEMS: CachedTable<NamedItem> = CachedTable {
    name: "named_items",
    key: "tenant",
    order: "tenant, kind, name",
    read: |row| Ok(NamedItem::new(row.text("tenant")?, row.text("name")?, row.json("content")?)),
    collection: |site| &site.items,
};

impl Tx {
    /// Stores a new or changed tenant.
    pub async fn put_tenant(&mut self, tenant: &Tenant) -> Result<()> {
        self.note_tenant_start(tenant).await?;
        sqlx::query(
            "INSERT INTO tenants (name, quota, blocks, version, created_at, public_address_quota, routing_profile) \
             VALUES ($1, $2, $3, $4, $5, $6, $7) \
             ON CONFLICT (name) DO UPDATE SET quota = excluded.quota, blocks = excluded.blocks, version = excluded.version, \
             public_address_quota = excluded.public_address_quota, routing_profile = excluded.routing_profile",
        )
        .bind(&tenant.name)
        .bind(to_json("quota", &tenant.quota)?)
        .bind(Vec::from_iter(tenant.blocks.iter().map(ToString::to_string)).join(" "))
        .bind(tenant.version.to_string())
        .bind(micros(tenant.created_at))
.bind(i64::from(tenant.public_address_quota))
.bind(&tenant.routing_profile)
        .execute(TENANTS.changing(self, &tenant.name))
        .await
        .map_err(failed("storing a tenant"))?;
        Ok(())
    }

    /// Adds a tenant without limits, unless it is known.
    pub async fn ensure_tenant(&mut self, name: &str, now: Timestamp) -> Result<()> {
        if self.tenant(name).await?.is_some() { Ok(()) } else { self.put_tenant(&Tenant::new(name, now)).await }
    }

    /// A tenant by name.
    pub async fn tenant(&mut self, name: &str) -> Result<Option<Tenant>> {
        Ok(TENANTS.rows(self, Some(name)).await?.pop())
    }

    /// The same as it was last committed, which takes no statement. A change of its quota that is not answered yet
    /// counts as later.
    pub async fn committed_tenant(&mut self, name: &str) -> Result<Option<Tenant>> {
        match &self.cache {
            Some(cache) => Ok(cache.tenants.get(name).pop().map(Arc::unwrap_or_clone)),
            None => self.tenant(name).await,
        }
    }

    /// All tenants.
    pub async fn tenants(&mut self) -> Result<Vec<Tenant>> {
        TENANTS.rows(self, None).await
    }

    /// Removes a tenant with its images and keys. A later tenant of that name does not get its audit events.
    pub async fn remove_tenant(&mut self, name: &str) -> Result<()> {
        self.forget_tenant_start(name).await?;
        self.disown_former_routes(name).await?;
        let doing = || failed("removing a tenant");
        let query = |text| sqlx::query(text).bind(name);
        query("DELETE FROM named_items WHERE tenant = $1").execute(ITEMS.changing(self, name)).await.map_err(doing())?;
        query("UPDATE acts SET tenant = '' WHERE tenant = $1").execute(&mut *self.inner).await.map_err(doing())?;
        query("DELETE FROM tenants WHERE name = $1").execute(TENANTS.changing(self, name)).await.map_err(doing())?;
        Ok(())
    }

    /// The images and keys of a tenant, or those of the site for an empty name.
    pub async fn items_of(&mut self, tenant: &str) -> Result<Vec<NamedItem>> {
        ITEMS.rows(self, Some(tenant)).await
    }

    /// Stores an image or a key, in place of one with its name.
    pub async fn put_item(&mut self, item: &NamedItem) -> Result<()> {
        sqlx::query(
            "INSERT INTO named_items (tenant, kind, name, content) VALUES ($1, $2, $3, $4) \
             ON CONFLICT (tenant, kind, name) DO UPDATE SET content = excluded.content",
        )
        .bind(&item.tenant)
        .bind(item.content.kind())
        .bind(&item.name)
        .bind(to_json("content", &item.content)?)
        .execute(ITEMS.changing(self, &item.tenant))
        .await
        .map_err(failed("storing an image or a key"))?;
        Ok(())
    }

    /// Removes an image or a key.
    pub async fn remove_item(&mut self, item: &NamedItem) -> Result<()> {
        let query = sqlx::query("DELETE FROM named_items WHERE tenant = $1 AND kind = $2 AND name = $3");
        let query = query.bind(&item.tenant).bind(item.content.kind()).bind(&item.name);
        query.execute(ITEMS.changing(self, &item.tenant)).await.map(drop).map_err(failed("removing an image or a key"))
    }
}

fn read_tenant(row: &Row<'_>) -> Result<Tenant> {
    let mut tenant = Tenant::new(row.text("name")?, row.timestamp("created_at")?);
    (tenant.quota, tenant.blocks, tenant.version) = (row.json("quota")?, row.list("blocks")?, row.parsed("version")?);
    tenant.public_address_quota = row.number("public_address_quota")?;
    tenant.routing_profile = row.text_if_any("routing_profile")?;
    Ok(tenant)
}
