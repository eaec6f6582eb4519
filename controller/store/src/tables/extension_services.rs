//! Extension services: pods that tenants can have on the DPUs of their instances.

use fleet::{ExtensionService, ExtensionServiceId};

use crate::{
    error::{Result, failed},
    sql::Row,
    writer::{CachedTable, Tx},
};

pub(super) const SERVICES: CachedTable<ExtensionService> = CachedTable {
    name: "extension_services",
    key: "id",
    order: "version",
    read: read_service,
    collection: |site| &site.services,
};

impl Tx {
    /// Stores a version of a service.
    pub async fn add_extension_service(&mut self, service: &ExtensionService) -> Result<()> {
        sqlx::query("INSERT INTO extension_services (name, version, id, tenant, data) VALUES ($1, $2, $3, $4, $5)")
            .bind(&service.name)
            .bind(service.version.to_string())
            .bind(service.id.to_string())
            .bind(&service.tenant)
            .bind(&service.data)
            .execute(SERVICES.changing(self, &service.id.to_string()))
            .await
            .map_err(failed("adding an extension service"))?;
        Ok(())
    }

    /// The versions of a service, the oldest first. No name is an id.
    pub async fn extension_service(&mut self, id_or_name: &str) -> Result<Vec<ExtensionService>> {
        let query = sqlx::query("SELECT * FROM extension_services WHERE id = $1 OR name = $1").bind(id_or_name);
        let rows = query.fetch_all(&mut *self.inner).await.map_err(failed("reading an extension service"))?;
        let mut versions = rows.iter().map(|row| read_service(&Row(row))).collect::<Result<Vec<_>>>()?;
        versions.sort_by_key(|service| service.version.number());
        Ok(versions)
    }

    /// Deletes a service with all its versions.
    pub async fn remove_extension_service(&mut self, id: ExtensionServiceId) -> Result<()> {
        let id = id.to_string();
        let query = sqlx::query("DELETE FROM extension_services WHERE id = $1").bind(&id);
        query.execute(SERVICES.changing(self, &id)).await.map(drop).map_err(failed("removing an extension service"))
    }
}

fn read_service(row: &Row<'_>) -> Result<ExtensionService> {
    Ok(ExtensionService {
        id: row.parsed("id")?,
        name: row.text("name")?,
        tenant: row.text("tenant")?,
        version: row.parsed("version")?,
        data: row.text("data")?,
    })
}
