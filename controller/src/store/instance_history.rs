//! What tenants asked of their instances, and what else changed those. It outlives the instance.

use proto::{ConfigVersion, forge};

use super::{
    Instance, Result, Tx,
    error::failed,
    row::{Row, micros, to_json},
};
use crate::{InstanceId, Timestamp};

/// Entries kept for all instances that a host has had.
const KEPT: i64 = 100;

/// One entry of an instance's history.
#[derive(Debug, Clone, PartialEq)]
pub struct InstanceChange {
    /// When.
    pub at: Timestamp,
    /// What happened, for people.
    pub cause: String,
    /// Who caused it, for people.
    pub author: String,
    /// Config version from then on.
    pub config_version: ConfigVersion,
    /// Instance network version from then on.
    pub desired_instance_version: ConfigVersion,
    /// The config from then on, without its operating system, which can contain the tenant's secrets.
    pub config: forge::InstanceConfig,
}

impl Tx {
    /// Adds an entry to the history of an instance as it is now. `author` counts if the call has none by name.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn note_instance(
        &mut self,
        instance: &Instance,
        cause: &str,
        author: &str,
        now: Timestamp,
    ) -> Result<()> {
        let config = forge::InstanceConfig { os: None, ..instance.config.clone() };
        let entry = sqlx::query(
            "INSERT INTO instance_history \
             (host_id, number, instance_id, at, cause, author, config_version, network_version, config) \
             SELECT CAST($1 AS TEXT), COALESCE(MAX(number), 0) + 1, CAST($2 AS TEXT), CAST($3 AS BIGINT), \
             CAST($4 AS TEXT), CAST($5 AS TEXT), CAST($6 AS TEXT), CAST($7 AS TEXT), CAST($8 AS TEXT) \
             FROM instance_history WHERE host_id = $1 RETURNING number",
        )
        .bind(instance.host.as_str())
        .bind(instance.id.to_string())
        .bind(micros(now))
        .bind(cause)
        .bind(super::author().map_or_else(|| author.to_owned(), |caller| caller.name))
        .bind(instance.config_version.to_string())
        .bind(instance.desired_instance_version.to_string())
        .bind(to_json("config", &config)?)
        .fetch_all(&mut *self.inner)
        .await
        .map_err(failed("writing an instance's history"))?;
        self.trim("instance_history", &instance.host, &entry, KEPT).await
    }

    /// The history of an instance, which may be gone, newest first.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn instance_history(&mut self, id: InstanceId) -> Result<Vec<InstanceChange>> {
        let rows = sqlx::query("SELECT * FROM instance_history WHERE instance_id = $1 ORDER BY number DESC")
            .bind(id.to_string())
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading an instance's history"))?;
        let read = |row: Row<'_>| {
            Ok(InstanceChange {
                at: row.timestamp("at")?,
                cause: row.text("cause")?,
                author: row.text("author")?,
                config_version: row.parsed("config_version")?,
                desired_instance_version: row.parsed("network_version")?,
                config: row.json("config")?,
            })
        };
        rows.iter().map(|row| read(Row(row))).collect()
    }
}
