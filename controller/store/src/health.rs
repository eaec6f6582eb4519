//! Health reports by machine and source, and how they merge.

use std::{fmt, str::FromStr};

use proto::MachineId;
use types::HealthReport;

use super::{
    Parts, Result, Tx,
    batch::BatchStatement,
    error::failed,
    row::{Row, to_json},
};

/// How a report is combined with the others of its machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ApplyMode {
    /// Together with the others.
    Merge,
    /// Instead of the others. A machine has at most one.
    Replace,
}

impl fmt::Display for ApplyMode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Merge => "merge",
            Self::Replace => "replace",
        })
    }
}

impl FromStr for ApplyMode {
    type Err = String;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        match text {
            "merge" => Ok(Self::Merge),
            "replace" => Ok(Self::Replace),
            _ => Err(format!("unknown apply mode `{text}`")),
        }
    }
}

/// A stored report and how it applies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AppliedReport {
    /// How it is combined with others.
    pub mode: ApplyMode,
    /// What its source last reported.
    pub report: HealthReport,
}

impl AppliedReport {
    pub(super) fn read(row: &Row<'_>) -> Result<Self> {
        Ok(Self { mode: row.parsed("mode")?, report: row.json("report")? })
    }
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
    ///
    /// # Errors
    /// If the database fails.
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
    ///
    /// # Errors
    /// If the database fails.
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
    ///
    /// # Errors
    /// If the database fails.
    pub async fn health_reports(&mut self, machine: &MachineId) -> Result<Vec<AppliedReport>> {
        let rows = sqlx::query("SELECT mode, report FROM health_reports WHERE machine_id = $1 ORDER BY source")
            .bind(machine.as_str())
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading health reports"))?;
        rows.iter().map(|row| AppliedReport::read(&Row(row))).collect()
    }
}
