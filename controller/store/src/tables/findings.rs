//! Facts about machines that actions and observers have found.

use fleet::{Finding, FindingId};
use proto::MachineId;

use crate::{
    error::{Result, failed},
    sql::{Row, micros, to_json},
    writer::{Parts, Tx},
};

impl Tx {
    /// Records a finding; the last of each name is kept. If an action has made the fact stale, it belongs to that.
    pub async fn put_finding(&mut self, machine: &MachineId, finding: &Finding) -> Result<()> {
        self.write_finding(machine, finding, None).await
    }

    pub(crate) async fn write_finding(
        &mut self,
        machine: &MachineId,
        finding: &Finding,
        origin: Option<String>,
    ) -> Result<()> {
        sqlx::query(
            "INSERT INTO findings (machine_id, name, value, at, origin) VALUES ($1, $2, $3, $4, $5) \
             ON CONFLICT (machine_id, name) DO UPDATE SET value = excluded.value, at = excluded.at, awaited = 0, \
             origin = COALESCE(excluded.origin, CASE WHEN findings.asked_at IS NOT NULL THEN findings.origin END)",
        )
        .bind(machine.as_str())
        .bind(&finding.name)
        .bind(to_json("value", &finding.value)?)
        .bind(micros(finding.at))
        .bind(origin)
        .execute(self.changing_only(machine, Parts::FINDINGS))
        .await
        .map_err(failed("recording a finding"))?;
        Ok(())
    }

    /// Deletes a finding. Returns whether there was one.
    pub async fn remove_finding(&mut self, machine: &MachineId, id: impl Into<FindingId>) -> Result<bool> {
        let done = sqlx::query("DELETE FROM findings WHERE machine_id = $1 AND name = $2")
            .bind(machine.as_str())
            .bind(id.into().name())
            .execute(self.changing_only(machine, Parts::FINDINGS))
            .await
            .map_err(failed("forgetting a finding"))?;
        Ok(done.rows_affected() > 0)
    }

    /// Findings about a host or DPU, by name.
    pub async fn findings(&mut self, machine: &MachineId) -> Result<Vec<Finding>> {
        let rows =
            sqlx::query("SELECT name, value, at FROM findings WHERE machine_id = $1 AND awaited = 0 ORDER BY name")
                .bind(machine.as_str())
                .fetch_all(&mut *self.inner)
                .await
                .map_err(failed("reading findings"))?;
        rows.iter().map(|row| read_finding(&Row(row))).collect()
    }
}

pub(crate) fn read_finding(row: &Row<'_>) -> Result<Finding> {
    Ok(Finding { name: row.text("name")?, value: row.json("value")?, at: row.timestamp("at")? })
}
