//! Health reports on racks. The record of each host has those of its rack; they stay if its last host leaves.

use fleet::{AppliedReport, RackReports};
use proto::MachineId;

use super::health::read_report;
use crate::{
    error::{Result, failed},
    sql::{Row, to_json},
    writer::Tx,
};

const DOING: &str = "changing the health reports of a rack";

impl Tx {
    /// Reports on a rack, by source.
    pub async fn rack_reports(&mut self, rack: &str) -> Result<Vec<AppliedReport>> {
        let query = sqlx::query("SELECT mode, report FROM rack_reports WHERE rack = $1 ORDER BY source").bind(rack);
        let rows = query.fetch_all(&mut *self.inner).await.map_err(failed("reading the health reports of a rack"))?;
        rows.iter().map(|row| read_report(&Row(row))).collect()
    }

    /// Those on all racks.
    pub(crate) async fn all_rack_reports(&mut self) -> Result<RackReports> {
        let query = sqlx::query("SELECT rack, mode, report FROM rack_reports ORDER BY source");
        let rows = query.fetch_all(&mut *self.inner).await.map_err(failed("reading the health reports of racks"))?;
        let mut racks = RackReports::new();
        for row in rows.iter().map(Row) {
            racks.entry(row.text("rack")?).or_default().push(read_report(&row)?);
        }
        Ok(racks)
    }

    /// Those on the racks that this transaction has changed.
    pub(crate) async fn changed_racks(&mut self) -> Result<RackReports> {
        let mut racks = RackReports::new();
        for rack in std::mem::take(&mut self.touched.racks) {
            let reports = self.rack_reports(&rack).await?;
            racks.insert(rack, reports);
        }
        Ok(racks)
    }

    /// As [`Tx::put_health_report`].
    pub async fn put_rack_report(&mut self, rack: &str, applied: &AppliedReport) -> Result<()> {
        self.changing_rack(rack).await?;
        let query = |text: &'static str| {
            sqlx::query(text).bind(rack).bind(&applied.report.source).bind(applied.mode.to_string())
        };
        let remove =
            query("DELETE FROM rack_reports WHERE rack = $1 AND (source = $2 OR (mode = 'replace' AND mode = $3))");
        remove.execute(&mut *self.inner).await.map_err(failed(DOING))?;
        let add = query("INSERT INTO rack_reports (rack, source, mode, report) VALUES ($1, $2, $3, $4)");
        add.bind(to_json("report", &applied.report)?).execute(&mut *self.inner).await.map(drop).map_err(failed(DOING))
    }

    /// Removes the report of a source. Returns whether there was one.
    pub async fn remove_rack_report(&mut self, rack: &str, source: &str) -> Result<bool> {
        self.changing_rack(rack).await?;
        let query = sqlx::query("DELETE FROM rack_reports WHERE rack = $1 AND source = $2").bind(rack).bind(source);
        Ok(query.execute(&mut *self.inner).await.map_err(failed(DOING))?.rows_affected() > 0)
    }

    async fn changing_rack(&mut self, rack: &str) -> Result<()> {
        self.touched.racks.insert(rack.to_owned());
        let hosts = sqlx::query("SELECT id FROM hosts WHERE rack = $1").bind(rack).fetch_all(&mut *self.inner).await;
        for row in &hosts.map_err(failed(DOING))? {
            self.changing(&Row(row).parsed::<MachineId>("id")?);
        }
        Ok(())
    }
}
