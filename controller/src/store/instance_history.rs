//! What tenants asked of their instances, and what else changed those. It outlives the instance.

use proto::{ConfigVersion, forge};

use super::{
    Instance, Result, Tx,
    batch::BatchStatement,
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

static ADD: BatchStatement = BatchStatement {
    text: "INSERT INTO instance_history \
           (host_id, instance_id, at, cause, author, config_version, network_version, config, number) \
           SELECT given.*, COALESCE((SELECT MAX(number) FROM instance_history WHERE host_id = column1), 0) + 1 \
           FROM $rows",
    doing: "writing an instance's history",
    refusal: None,
};

/// Removes the entry that the newest one has pushed out.
static TRIM: BatchStatement = BatchStatement {
    text: "DELETE FROM instance_history WHERE (host_id, number) IN \
           (SELECT column1, (SELECT MAX(number) FROM instance_history WHERE host_id = column1) - column2 FROM $rows)",
    doing: "trimming an instance's history",
    refusal: None,
};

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
        let entry = ADD
            .row(&instance.host)
            .text(instance.id)
            .int(micros(now))
            .text(cause)
            .text(super::author().map_or_else(|| author.to_owned(), |caller| caller.name))
            .text(instance.config_version)
            .text(instance.desired_instance_version)
            .text(to_json("config", &config)?);
        self.inner.write(entry).await?;
        self.inner.write(TRIM.row(&instance.host).int(KEPT)).await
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
