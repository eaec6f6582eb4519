//! Each host's last validations.

use proto::{MachineId, site::ValidationRun};

use crate::{
    error::{Result, failed},
    sql::{Row, to_json},
    writer::Tx,
};

/// Runs kept for one host.
const KEPT: u16 = 20;
const DOING: &str = "storing a validation";

impl Tx {
    /// Adds a host's newest run, and drops the oldest.
    pub async fn add_validation_run(&mut self, host: &MachineId, run: &ValidationRun) -> Result<()> {
        sqlx::query(
            "INSERT INTO validation_runs (host_id, number, run) \
             VALUES ($1, (SELECT COALESCE(MAX(number), 0) + 1 FROM validation_runs WHERE host_id = $1), $2)",
        )
        .bind(host.as_str())
        .bind(to_json("run", run)?)
        .execute(&mut *self.inner)
        .await
        .map_err(failed(DOING))?;
        sqlx::query(
            "DELETE FROM validation_runs WHERE host_id = $1 \
             AND number <= (SELECT MAX(number) FROM validation_runs WHERE host_id = $1) - $2",
        )
        .bind(host.as_str())
        .bind(i64::from(KEPT))
        .execute(&mut *self.inner)
        .await
        .map(drop)
        .map_err(failed(DOING))
    }

    /// Replaces a host's newest run.
    pub async fn update_validation_run(&mut self, host: &MachineId, run: &ValidationRun) -> Result<()> {
        sqlx::query(
            "UPDATE validation_runs SET run = $2 WHERE host_id = $1 \
             AND number = (SELECT MAX(number) FROM validation_runs WHERE host_id = $1)",
        )
        .bind(host.as_str())
        .bind(to_json("run", run)?)
        .execute(&mut *self.inner)
        .await
        .map(drop)
        .map_err(failed(DOING))
    }

    /// A host's runs, newest first.
    pub async fn validation_runs(&mut self, host: &MachineId, limit: u16) -> Result<Vec<ValidationRun>> {
        let rows = sqlx::query("SELECT run FROM validation_runs WHERE host_id = $1 ORDER BY number DESC LIMIT $2")
            .bind(host.as_str())
            .bind(i64::from(limit))
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading validations"))?;
        rows.iter().map(|row| Row(row).json("run")).collect()
    }
}
