//! When DPUs last reported the same as before, and discovery images last asked for work. Kept in memory, and written to
//! the database in batches: after a crash the times are older than they were, never newer.

use std::fmt::Write as _;

use fleet::CacheWriter;
use types::Timestamp;

use crate::{
    error::{Result, failed},
    sql::Row,
    writer::{Store, Tx},
};

/// DPUs in one row. With a row for each, every batch would rewrite pages all over the table.
const IN_ONE_ROW: usize = 2_000;

impl Store {
    /// Writes the times of all DPUs, if one has changed since the last call. Returns how many.
    ///
    /// # Errors
    /// If the database fails; the next call tries again.
    pub async fn write_report_times(&self) -> Result<usize> {
        let cache = self.cache_writer().await?;
        let now = Timestamp::now();
        let times = cache.report_times_to_write();
        if times.is_empty() {
            return Ok(0);
        }
        let doing = failed("writing when DPUs reported");
        let mut tx = self.write().await?;
        sqlx::query("DELETE FROM packed_report_times").execute(&mut *tx.inner).await.map_err(&doing)?;
        for some in times.chunks(IN_ONE_ROW) {
            let mut lines = String::new();
            for (dpu, at) in some {
                // Writing to a string does not fail.
                let _ = writeln!(lines, "{dpu} {}", at.micros());
            }
            let insert = sqlx::query("INSERT INTO packed_report_times (lines) VALUES ($1)").bind(lines);
            insert.execute(&mut *tx.inner).await.map_err(&doing)?;
        }
        tx.commit().await?;
        cache.report_times_written(now);
        Ok(times.len())
    }
}

impl Tx {
    /// Tells the site in memory all written times.
    pub(crate) async fn read_report_times(&mut self, cache: &CacheWriter) -> Result<()> {
        let rows = sqlx::query("SELECT lines FROM packed_report_times").fetch_all(&mut *self.inner).await;
        for row in rows.map_err(failed("reading when DPUs reported"))?.iter().map(Row) {
            for (machine, at) in row.borrowed("lines")?.lines().filter_map(|line| line.split_once(' ')) {
                // A time that cannot be read leaves the older one of the last changed report.
                let Ok(at) = at.parse().map(Timestamp::from_micros) else { continue };
                cache.reported(machine, at);
                cache.polled(machine, at);
            }
        }
        cache.report_times_written(Timestamp::now());
        Ok(())
    }
}
