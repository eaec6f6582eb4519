//! Hosts' hardware inventories.

use fleet::hardware::{HardwareSummary, StoredHardware};
use proto::MachineId;
use types::Timestamp;

use crate::{
    error::{Result, failed},
    sql::{Row, to_json},
    writer::Tx,
};

impl Tx {
    /// What is stored of a host's hardware.
    pub async fn hardware(&mut self, host: &MachineId) -> Result<Option<StoredHardware>> {
        let row = sqlx::query("SELECT hardware FROM host_hardware WHERE host_id = $1")
            .bind(host.as_str())
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading a host's hardware"))?;
        row.map(|row| Row(&row).json("hardware")).transpose()
    }

    /// Stores a host's hardware, and its summary for the cache.
    pub async fn put_hardware(&mut self, host: &MachineId, hardware: &StoredHardware, now: Timestamp) -> Result<()> {
        sqlx::query(
            "INSERT INTO host_hardware (host_id, hardware) VALUES ($1, $2) \
             ON CONFLICT (host_id) DO UPDATE SET hardware = excluded.hardware",
        )
        .bind(host.as_str())
        .bind(to_json("hardware", hardware)?)
        .execute(&mut *self.inner)
        .await
        .map_err(failed("storing a host's hardware"))?;
        self.put_unless_unreadable(host, &HardwareSummary::FINDING, &HardwareSummary::of(hardware), now).await
    }
}
