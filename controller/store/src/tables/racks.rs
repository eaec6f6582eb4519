//! Health reports on racks. The record of each host has those of its rack; they stay if its last host leaves.

use fleet::AppliedReport;
use proto::MachineId;

use super::health::read_report;
use crate::{
    error::{Result, failed},
    sql::{Row, to_json},
    writer::{CachedTable, Tx},
};

pub(super) const RACK_REPORTS: CachedTable<AppliedReport> = CachedTable {
    name: "rack_reports",
    key: "rack",
    order: "source",
    read: read_report,
    collection: |site| &site.racks,
};

const DOING: &str = "changing the health reports of a rack";

impl Tx {
    /// Reports on a rack, by source.
    pub async fn rack_reports(&mut self, rack: &str) -> Result<Vec<AppliedReport>> {
        RACK_REPORTS.rows(self, Some(rack)).await
    }

    /// As [`Tx::put_health_report`].
    pub async fn put_rack_report(&mut self, rack: &str, applied: &AppliedReport) -> Result<()> {
        self.changing_hosts_in(rack).await?;
        let query = |text: &'static str| {
            sqlx::query(text).bind(rack).bind(&applied.report.source).bind(applied.mode.to_string())
        };
        let remove =
            query("DELETE FROM rack_reports WHERE rack = $1 AND (source = $2 OR (mode = 'replace' AND mode = $3))");
        remove.execute(RACK_REPORTS.changing(self, rack)).await.map_err(failed(DOING))?;
        let add = query("INSERT INTO rack_reports (rack, source, mode, report) VALUES ($1, $2, $3, $4)");
        let add = add.bind(to_json("report", &applied.report)?);
        add.execute(RACK_REPORTS.changing(self, rack)).await.map(drop).map_err(failed(DOING))
    }

    /// Removes the report of a source. Returns whether there was one.
    pub async fn remove_rack_report(&mut self, rack: &str, source: &str) -> Result<bool> {
        self.changing_hosts_in(rack).await?;
        let query = sqlx::query("DELETE FROM rack_reports WHERE rack = $1 AND source = $2").bind(rack).bind(source);
        Ok(query.execute(RACK_REPORTS.changing(self, rack)).await.map_err(failed(DOING))?.rows_affected() > 0)
    }

    async fn changing_hosts_in(&mut self, rack: &str) -> Result<()> {
        let hosts = sqlx::query("SELECT id FROM hosts WHERE rack = $1").bind(rack).fetch_all(&mut *self.inner).await;
        for row in &hosts.map_err(failed(DOING))? {
            self.changing(&Row(row).parsed::<MachineId>("id")?);
        }
        Ok(())
    }
}
