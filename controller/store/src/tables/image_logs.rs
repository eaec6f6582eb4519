//! What the site's image has written to hosts' consoles.

use proto::{MachineId, site::ImageLogLine};
use types::Timestamp;

use crate::{
    error::{Result, failed},
    sql::{Row, micros},
    writer::Tx,
};

/// Lines kept for one host.
const KEPT: u16 = 1_000;
const DOING: &str = "writing an image's log";

impl Tx {
    /// Adds lines, none of which has a line break, and drops the oldest.
    pub async fn add_image_log(
        &mut self,
        host: &MachineId,
        source: &str,
        lines: &[String],
        now: Timestamp,
    ) -> Result<()> {
        if lines.is_empty() {
            return Ok(());
        }
        sqlx::query(
            "INSERT INTO image_logs (host_id, number, at, source, lines) \
             VALUES ($1, (SELECT COALESCE(MAX(number), 0) FROM image_logs WHERE host_id = $1) + $2, $3, $4, $5)",
        )
        .bind(host.as_str())
        .bind(i64::try_from(lines.len()).unwrap_or(KEPT.into()))
        .bind(micros(now))
        .bind(source)
        .bind(lines.join("\n"))
        .execute(&mut *self.inner)
        .await
        .map_err(failed(DOING))?;
        sqlx::query(
            "DELETE FROM image_logs WHERE host_id = $1 \
             AND number <= (SELECT MAX(number) FROM image_logs WHERE host_id = $1) - $2",
        )
        .bind(host.as_str())
        .bind(i64::from(KEPT))
        .execute(&mut *self.inner)
        .await
        .map(drop)
        .map_err(failed(DOING))
    }

    /// A host's lines, oldest first.
    pub async fn image_log(&mut self, host: &MachineId) -> Result<Vec<ImageLogLine>> {
        let rows = sqlx::query("SELECT at, source, lines FROM image_logs WHERE host_id = $1 ORDER BY number")
            .bind(host.as_str())
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading an image's log"))?;
        let mut lines = Vec::new();
        for row in rows.iter().map(Row) {
            let (at, source) = (row.timestamp("at")?.to_string(), row.text("source")?);
            let line = |text: &str| ImageLogLine { at: at.clone(), source: source.clone(), text: text.to_owned() };
            lines.extend(row.text("lines")?.split('\n').map(line));
        }
        Ok(lines.split_off(lines.len().saturating_sub(KEPT.into())))
    }
}
