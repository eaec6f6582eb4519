//! Machines that were removed: deleted hosts stay deleted, and machines that come back continue with their last
//! version.

use proto::{ConfigVersion, MachineId};
use types::Timestamp;

use crate::{
    error::{Result, StoreError, failed},
    sql::{Row, micros},
    writer::Tx,
};

/// A host that was deleted and is not added again by a site file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeletedHost {
    /// Machine id.
    pub id: MachineId,
    /// Its former name.
    pub name: String,
    /// When it was deleted.
    pub at: Timestamp,
}

/// A machine that is being forgotten.
pub(crate) struct Forgotten<'a> {
    pub(crate) id: &'a MachineId,
    pub(crate) name: &'a str,
    pub(crate) desired_network_version: ConfigVersion,
    pub(crate) stays_away: bool,
    /// Whether it has not been cleaned since its last tenant.
    pub(crate) cleaning_due: bool,
}

const DOING: &str = "recording forgotten machines";

impl Tx {
    /// Deleted hosts, by name.
    pub async fn deleted_hosts(&mut self) -> Result<Vec<DeletedHost>> {
        let rows = sqlx::query("SELECT * FROM forgotten_machines WHERE stays_away = 1 ORDER BY name, id")
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading deleted hosts"))?;
        let read = |row: Row<'_>| {
            Ok(DeletedHost { id: row.parsed("id")?, name: row.text("name")?, at: row.timestamp("forgotten_at")? })
        };
        rows.iter().map(|row| read(Row(row))).collect()
    }

    /// Allows a deleted host, given by its id or former name, to be added again.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if no such host was deleted.
    pub async fn restore_host(&mut self, id_or_name: &str) -> Result<DeletedHost> {
        let deleted = self.deleted_hosts().await?;
        let by_id = deleted.iter().find(|host| host.id.as_str() == id_or_name);
        let found = by_id.or_else(|| deleted.iter().find(|host| host.name.eq_ignore_ascii_case(id_or_name)));
        let host = found.ok_or_else(|| StoreError::missing("deleted host", id_or_name.escape_default()))?;
        self.run_all(DOING, &["UPDATE forgotten_machines SET stays_away = 0 WHERE id = $1"], host.id.as_str()).await?;
        Ok(host.clone())
    }

    /// When the site has forgotten a machine that has not come back since.
    pub async fn forgotten_at(&mut self, id: &MachineId) -> Result<Option<Timestamp>> {
        let row = sqlx::query("SELECT forgotten_at FROM forgotten_machines WHERE id = $1")
            .bind(id.as_str())
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading forgotten machines"))?;
        row.map(|row| Row(&row).timestamp("forgotten_at")).transpose()
    }

    /// Whether the site has or ever had a host or DPU. A database without any is new.
    pub async fn has_had_hosts(&mut self) -> Result<bool> {
        let row = sqlx::query(
            "SELECT (SELECT COUNT(*) FROM hosts) + (SELECT COUNT(*) FROM forgotten_machines) \
             + (SELECT COUNT(*) FROM expected_hosts) AS known",
        )
        .fetch_one(&mut *self.inner)
        .await
        .map_err(failed("counting hosts"))?;
        Ok(Row(&row).int("known")? > 0 || self.has_had_dpus().await?)
    }

    pub(crate) async fn note_forgotten(&mut self, machine: Forgotten<'_>) -> Result<()> {
        sqlx::query(
            "INSERT INTO forgotten_machines (id, name, forgotten_at, network_version, stays_away, cleaning_due) \
             VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (id) DO UPDATE SET name = excluded.name, \
             forgotten_at = excluded.forgotten_at, network_version = excluded.network_version, \
             stays_away = excluded.stays_away, cleaning_due = excluded.cleaning_due",
        )
        .bind(machine.id.as_str())
        .bind(machine.name)
        .bind(micros(Timestamp::now()))
        .bind(machine.desired_network_version.to_string())
        .bind(i64::from(machine.stays_away))
        .bind(i64::from(machine.cleaning_due))
        .execute(&mut *self.inner)
        .await
        .map_err(failed(DOING))?;
        Ok(())
    }

    /// Removes a machine that comes back from the forgotten ones. Returns the last version that it was given. If it was
    /// not cleaned after its last tenant, it still has to be.
    pub(crate) async fn take_forgotten(&mut self, id: &MachineId) -> Result<Option<ConfigVersion>> {
        let row = sqlx::query("SELECT network_version, cleaning_due FROM forgotten_machines WHERE id = $1")
            .bind(id.as_str())
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed(DOING))?;
        let Some(row) = row else { return Ok(None) };
        let version = Row(&row).parsed("network_version")?;
        if Row(&row).int("cleaning_due")? != 0 {
            self.put_finding(id, &fleet::CLEANING_DUE.finding(&Some(true), Timestamp::now())).await?;
        }
        self.run_all(DOING, &["DELETE FROM forgotten_machines WHERE id = $1"], id.as_str()).await?;
        Ok(Some(version))
    }
}
