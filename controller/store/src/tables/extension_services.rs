//! Extension services: pods that tenants can have on the DPUs of their instances.

use fleet::{ExtensionService, ExtensionServiceId};
use sqlx::any::AnyRow;

use crate::{
    error::{Result, failed},
    sql::Row,
    writer::Tx,
};

impl Tx {
    /// Stores a version of a service.
    pub async fn add_extension_service(&mut self, service: &ExtensionService) -> Result<()> {
        self.touched.services = true;
        sqlx::query("INSERT INTO extension_services (name, version, id, tenant, data) VALUES ($1, $2, $3, $4, $5)")
            .bind(&service.name)
            .bind(service.version.to_string())
            .bind(service.id.to_string())
            .bind(&service.tenant)
            .bind(&service.data)
            .execute(&mut *self.inner)
            .await
            .map_err(failed("adding an extension service"))?;
        Ok(())
    }

    /// All services by name, the oldest version first.
    pub(crate) async fn extension_services(&mut self) -> Result<Vec<ExtensionService>> {
        let rows = sqlx::query("SELECT * FROM extension_services").fetch_all(&mut *self.inner).await;
        sorted(&rows.map_err(failed("listing extension services"))?)
    }

    /// The versions of a service, the oldest first. No name is an id.
    pub async fn extension_service(&mut self, id_or_name: &str) -> Result<Vec<ExtensionService>> {
        let query = sqlx::query("SELECT * FROM extension_services WHERE id = $1 OR name = $1").bind(id_or_name);
        sorted(&query.fetch_all(&mut *self.inner).await.map_err(failed("reading an extension service"))?)
    }

    /// Deletes a service with all its versions.
    pub async fn remove_extension_service(&mut self, id: ExtensionServiceId) -> Result<()> {
        self.touched.services = true;
        let query = sqlx::query("DELETE FROM extension_services WHERE id = $1").bind(id.to_string());
        query.execute(&mut *self.inner).await.map(drop).map_err(failed("removing an extension service"))
    }
}

fn sorted(rows: &[AnyRow]) -> Result<Vec<ExtensionService>> {
    let read = |row: Row<'_>| {
        Ok(ExtensionService {
            id: row.parsed("id")?,
            name: row.text("name")?,
            tenant: row.text("tenant")?,
            version: row.parsed("version")?,
            data: row.text("data")?,
        })
    };
    let mut all = rows.iter().map(Row).map(read).collect::<Result<Vec<_>>>()?;
    all.sort_by_cached_key(|service| (service.name.clone(), service.version.number()));
    Ok(all)
}
