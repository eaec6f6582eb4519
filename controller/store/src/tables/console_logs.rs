//! What was recorded of hosts' serial consoles. A recording is an instance's, or without one the site's.

use fleet::InstanceId;
use proto::MachineId;

use crate::{
    error::{Result, failed},
    sql::Row,
    writer::Tx,
};

/// Bytes kept of one recording.
const KEPT: u32 = 256 << 10;
const DOING: &str = "writing a console's log";

fn owner_of(instance: Option<InstanceId>) -> String {
    instance.map(|id| id.to_string()).unwrap_or_default()
}

impl Tx {
    /// Adds text without a NUL to a recording, and drops the oldest. An instance that has ended gets none.
    pub async fn add_console_log(&mut self, host: &MachineId, instance: Option<InstanceId>, text: &str) -> Result<()> {
        let exists = match instance {
            Some(id) => self.instance(id).await?.is_some(),
            None => self.host(host).await?.is_some(),
        };
        if text.is_empty() || !exists {
            return Ok(());
        }
        sqlx::query(
            "INSERT INTO console_logs (host_id, owner, number, piece) VALUES ($1, $2, \
             (SELECT COALESCE(MAX(number), 0) FROM console_logs WHERE host_id = $1 AND owner = $2) + $3, $4)",
        )
        .bind(host.as_str())
        .bind(owner_of(instance))
        .bind(i64::try_from(text.len()).unwrap_or(KEPT.into()))
        .bind(text)
        .execute(&mut *self.inner)
        .await
        .map_err(failed(DOING))?;
        sqlx::query(
            "DELETE FROM console_logs WHERE host_id = $1 AND owner = $2 \
             AND number <= (SELECT MAX(number) FROM console_logs WHERE host_id = $1 AND owner = $2) - $3",
        )
        .bind(host.as_str())
        .bind(owner_of(instance))
        .bind(i64::from(KEPT))
        .execute(&mut *self.inner)
        .await
        .map(drop)
        .map_err(failed(DOING))
    }

    /// A recording.
    pub async fn console_log(&mut self, host: &MachineId, instance: Option<InstanceId>) -> Result<String> {
        let rows = sqlx::query("SELECT piece FROM console_logs WHERE host_id = $1 AND owner = $2 ORDER BY number")
            .bind(host.as_str())
            .bind(owner_of(instance))
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading a console's log"))?;
        let mut text: String = rows.iter().map(|row| Row(row).text("piece")).collect::<Result<_>>()?;
        let first = (text.len().saturating_sub(KEPT as usize)..).find(|at| text.is_char_boundary(*at));
        Ok(text.split_off(first.unwrap_or_default()))
    }

    pub(super) async fn remove_console_log(&mut self, host: &MachineId, instance: InstanceId) -> Result<()> {
        let delete = sqlx::query("DELETE FROM console_logs WHERE host_id = $1 AND owner = $2");
        delete
            .bind(host.as_str())
            .bind(instance.to_string())
            .execute(&mut *self.inner)
            .await
            .map(drop)
            .map_err(failed(DOING))
    }
}
