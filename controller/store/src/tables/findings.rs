//! Facts about machines that actions and observers have found.

use fleet::{Finding, FindingId, TypedFinding, declared::End};
use proto::MachineId;
use serde::{Serialize, de::DeserializeOwned};
use types::Timestamp;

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

    /// Records a value, unless the stored one cannot be read. That one stays, and goes on holding its host.
    pub async fn put_unless_unreadable<T: Serialize + DeserializeOwned>(
        &mut self,
        machine: &MachineId,
        key: &TypedFinding<T>,
        value: &T,
        at: Timestamp,
    ) -> Result<()> {
        let row = sqlx::query("SELECT name, value, at FROM findings WHERE machine_id = $1 AND name = $2")
            .bind(machine.as_str())
            .bind(key.id().name())
            .fetch_optional(self.changing_only(machine, Parts::FINDINGS))
            .await
            .map_err(failed("reading a record"))?;
        let stored = row.map(|row| read_finding(&Row(&row))).transpose()?;
        if stored.is_some_and(|stored| key.decode(&stored).is_err()) {
            return Ok(());
        }
        self.put_finding(machine, &key.finding(value, at)).await
    }

    /// Moves a finding to the name `unreadable.NAME`, where nothing reads it and a person can still examine it.
    pub async fn set_finding_aside(&mut self, machine: &MachineId, finding: &Finding) -> Result<()> {
        let copy = Finding {
            name: format!("unreadable.{}", finding.name),
            value: finding.value.to_string().into(),
            at: finding.at,
        };
        self.put_finding(machine, &copy).await?;
        self.remove_finding_named(machine, &finding.name).await?;
        Ok(())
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
        .map_err(failed("storing a record"))?;
        Ok(())
    }

    /// Deletes a finding. Returns whether there was one.
    pub async fn remove_finding(&mut self, machine: &MachineId, id: impl Into<FindingId>) -> Result<bool> {
        self.remove_finding_named(machine, id.into().name()).await
    }

    /// Deletes the findings of a host that are declared with this end.
    pub async fn end_findings(&mut self, host: &MachineId, end: End) -> Result<()> {
        let stored = self.findings(host).await?;
        for declared in self.declared.all() {
            if declared.end() == end && stored.iter().any(|finding| finding.is(declared.id())) {
                self.remove_finding(host, declared.id()).await?;
            }
        }
        Ok(())
    }

    async fn remove_finding_named(&mut self, machine: &MachineId, name: &str) -> Result<bool> {
        let done = sqlx::query("DELETE FROM findings WHERE machine_id = $1 AND name = $2")
            .bind(machine.as_str())
            .bind(name)
            .execute(self.changing_only(machine, Parts::FINDINGS))
            .await
            .map_err(failed("deleting a record"))?;
        Ok(done.rows_affected() > 0)
    }

    /// Findings about a host or DPU, by name.
    pub async fn findings(&mut self, machine: &MachineId) -> Result<Vec<Finding>> {
        let rows =
            sqlx::query("SELECT name, value, at FROM findings WHERE machine_id = $1 AND awaited = 0 ORDER BY name")
                .bind(machine.as_str())
                .fetch_all(&mut *self.inner)
                .await
                .map_err(failed("reading records"))?;
        rows.iter().map(|row| read_finding(&Row(row))).collect()
    }
}

pub(crate) fn read_finding(row: &Row<'_>) -> Result<Finding> {
    let name = row.text("name")?;
    let text = row.borrowed("value")?;
    let at = row.timestamp("at")?;
    match serde_json::from_str(text) {
        Ok(value) => Ok(Finding { name, value, at }),
        Err(_) => Ok(Finding::malformed(name, text, at)),
    }
}
