//! DPUs that run a version that this site never assigned. They keep it until an operator accepts them.

use fleet::HeldVersions;
use proto::{ConfigVersion, MachineId};

use crate::{
    error::{Result, failed},
    sql::{Row, micros},
    writer::Tx,
};

const DOING: &str = "holding a DPU";

impl Tx {
    /// The versions of a DPU, if it is held.
    pub async fn held(&mut self, dpu: &MachineId) -> Result<Option<HeldVersions>> {
        let row = sqlx::query("SELECT * FROM held_dpus WHERE dpu_id = $1")
            .bind(dpu.as_str())
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed(DOING))?;
        row.as_ref().map(|row| read_held(&Row(row))).transpose()
    }

    /// Holds a DPU: it keeps the configuration that it runs. If it is held already, `since` stays.
    pub async fn hold(&mut self, dpu: &MachineId, held: &HeldVersions) -> Result<()> {
        let text = |version: Option<ConfigVersion>| version.map(|version| version.to_string());
        sqlx::query(
            "INSERT INTO held_dpus (dpu_id, network_version, instance_network_version, since) VALUES ($1, $2, $3, $4) \
             ON CONFLICT (dpu_id) DO UPDATE SET network_version = excluded.network_version, \
             instance_network_version = excluded.instance_network_version",
        )
        .bind(dpu.as_str())
        .bind(text(held.observed_network_version))
        .bind(text(held.observed_instance_version))
        .bind(micros(held.since))
        .execute(self.changing(dpu))
        .await
        .map_err(failed(DOING))?;
        Ok(())
    }

    /// Ends the hold of a DPU. Returns whether there was one.
    pub async fn release_hold(&mut self, dpu: &MachineId) -> Result<bool> {
        Ok(self.run_all(DOING, &["DELETE FROM held_dpus WHERE dpu_id = $1"], dpu.as_str()).await? > 0)
    }
}

pub(crate) fn read_held(row: &Row<'_>) -> Result<HeldVersions> {
    Ok(HeldVersions {
        observed_network_version: row.parsed_if_any("network_version")?,
        observed_instance_version: row.parsed_if_any("instance_network_version")?,
        since: row.timestamp("since")?,
    })
}
