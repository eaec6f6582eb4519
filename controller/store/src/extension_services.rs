//! Extension services: pods that tenants can have on the DPUs of their instances.

use std::fmt;

use proto::ConfigVersion;
use serde::{Deserialize, Serialize};
use sqlx::any::AnyRow;

use super::{Result, Tx, error::failed, row::Row};
use crate::{ExtensionServiceId, Timestamp};

/// One version of an extension service. It never changes.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExtensionService {
    pub id: ExtensionServiceId,
    pub name: String,
    pub tenant: String,
    pub version: ConfigVersion,
    /// The pod's manifest, which can contain the tenant's secrets.
    pub data: String,
}

impl fmt::Debug for ExtensionService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.name, self.version)
    }
}

/// The extension services of an instance. They are copies, so that the host's record has all that its DPUs are told.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstanceServices {
    /// Increases with every change of `wanted`.
    pub version: ConfigVersion,
    pub wanted: Vec<ExtensionService>,
    /// Those that DPUs may still run, and since when they should not.
    pub removed: Vec<(ExtensionService, Timestamp)>,
}

impl Tx {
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
    pub(super) async fn extension_services(&mut self) -> Result<Vec<ExtensionService>> {
        let rows = sqlx::query("SELECT * FROM extension_services").fetch_all(&mut *self.inner).await;
        sorted(&rows.map_err(failed("listing extension services"))?)
    }

    /// The versions of a service, the oldest first. No name is an id.
    pub async fn extension_service(&mut self, id_or_name: &str) -> Result<Vec<ExtensionService>> {
        let query = sqlx::query("SELECT * FROM extension_services WHERE id = $1 OR name = $1").bind(id_or_name);
        sorted(&query.fetch_all(&mut *self.inner).await.map_err(failed("reading an extension service"))?)
    }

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
