//! Health reports by machine and source, and how they merge.

use fleet::{AppliedReport, ApplyMode};
use proto::MachineId;

use crate::{
    error::{Result, failed},
    sql::{BatchStatement, Row, to_json},
    writer::{Parts, Tx},
};

pub(crate) fn read_report(row: &Row<'_>) -> Result<AppliedReport> {
    Ok(AppliedReport { mode: row.parsed("mode")?, report: row.json("report")? })
}

static PUT: BatchStatement = BatchStatement {
    text: "INSERT INTO health_reports (machine_id, source, mode, report, alerts) SELECT * FROM $rows WHERE TRUE \
           ON CONFLICT (machine_id, source) DO UPDATE SET mode = excluded.mode, report = excluded.report, \
           alerts = excluded.alerts",
    doing: "storing a health report",
    refusal: None,
};

impl Tx {
    /// Stores a report. It replaces the machine's former report from that source, whatever its mode; a Replace report
    /// also replaces the machine's former Replace report.
    pub async fn put_health_report(&mut self, machine: &MachineId, report: &AppliedReport) -> Result<()> {
        if report.mode == ApplyMode::Replace {
            sqlx::query("DELETE FROM health_reports WHERE machine_id = $1 AND mode = 'replace'")
                .bind(machine.as_str())
                .execute(self.changing_only(machine, Parts::HEALTH))
                .await
                .map_err(failed("replacing a health report"))?;
        }
        let row = PUT
            .row(machine)
            .text(&report.report.source)
            .text(report.mode)
            .text(to_json("report", &report.report)?)
            .int(i64::try_from(report.report.alerts.len()).unwrap_or(i64::MAX));
        self.changing_only(machine, Parts::HEALTH).write(row).await
    }

    /// Removes the report of a source. Returns whether there was one.
    pub async fn remove_health_report(&mut self, machine: &MachineId, source: &str) -> Result<bool> {
        let done = sqlx::query("DELETE FROM health_reports WHERE machine_id = $1 AND source = $2")
            .bind(machine.as_str())
            .bind(source)
            .execute(self.changing_only(machine, Parts::HEALTH))
            .await
            .map_err(failed("removing a health report"))?;
        Ok(done.rows_affected() > 0)
    }

    /// Reports on a host or DPU, by source.
    pub async fn health_reports(&mut self, machine: &MachineId) -> Result<Vec<AppliedReport>> {
        let rows = sqlx::query("SELECT mode, report FROM health_reports WHERE machine_id = $1 ORDER BY source")
            .bind(machine.as_str())
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading health reports"))?;
        rows.iter().map(|row| read_report(&Row(row))).collect()
    }
}
