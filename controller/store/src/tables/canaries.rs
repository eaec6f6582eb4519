//! Canaries: rule packs that decide some hosts before they decide all.

use std::{collections::BTreeSet, time::Duration};

use proto::MachineId;
use serde::{Deserialize, Serialize};
use types::Timestamp;

use crate::{
    error::{Result, failed},
    sql::{Row, micros, to_json},
    writer::Tx,
};

/// A canary that runs or has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredCanary {
    /// Counted from 1.
    pub number: i64,
    /// Content hash of its pack.
    pub hash: String,
    /// That of the pack that was active when it began.
    pub base: String,
    /// What the operator asked for.
    pub plan: CanaryPlan,
    /// The hosts that the selector matched when it began.
    pub hosts: BTreeSet<MachineId>,
    /// Those of them that had an error or had exceeded their time limit already.
    pub excused: BTreeSet<MachineId>,
    /// When it began.
    pub started_at: Timestamp,
    /// Who started it.
    pub author: String,
    /// Their reason; may be empty.
    pub message: String,
    /// `None` while it runs.
    pub end: Option<CanaryEnd>,
}

/// Which hosts try a pack, and how they are judged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CanaryPlan {
    /// Selects the hosts.
    pub selector: String,
    /// Time until all hosts get the pack.
    pub duration: Duration,
    /// How long a host's trouble has to last to count.
    pub patience: Duration,
    /// The share of its hosts that may be in trouble.
    pub tolerated_percent: u32,
}

/// How a canary ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CanaryEnd {
    /// What became of the pack.
    pub outcome: CanaryOutcome,
    /// When.
    pub at: Timestamp,
    /// Who ended it.
    pub author: String,
    /// Why; may be empty.
    pub reason: String,
}

/// What became of a canary's pack.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CanaryOutcome {
    /// It became the active one.
    Promoted,
    /// An operator took it back.
    Aborted,
    /// The controller took it back.
    Reverted,
}

impl CanaryOutcome {
    /// Its word for people and programs.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Promoted => "promoted",
            Self::Aborted => "aborted",
            Self::Reverted => "reverted",
        }
    }
}

impl Tx {
    /// Stores a canary, or the end of a stored one.
    pub async fn put_canary(&mut self, canary: &StoredCanary) -> Result<()> {
        let list = |hosts: &BTreeSet<MachineId>| hosts.iter().map(MachineId::as_str).collect::<Vec<_>>().join(" ");
        sqlx::query(
            "INSERT INTO canaries (number, hash, base, plan, hosts, excused, started_at, author, message, ending) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10) ON CONFLICT (number) DO UPDATE SET ending = excluded.ending",
        )
        .bind(canary.number)
        .bind(&canary.hash)
        .bind(&canary.base)
        .bind(to_json("plan", &canary.plan)?)
        .bind(list(&canary.hosts))
        .bind(list(&canary.excused))
        .bind(micros(canary.started_at))
        .bind(&canary.author)
        .bind(&canary.message)
        .bind(canary.end.as_ref().map(|end| to_json("ending", end)).transpose()?)
        .execute(&mut *self.inner)
        .await
        .map_err(failed("storing a canary"))?;
        Ok(())
    }

    /// Deletes the canary that has not ended, if there is one.
    pub async fn delete_running_canary(&mut self) -> Result<()> {
        let query = sqlx::query("DELETE FROM canaries WHERE ending IS NULL");
        query.execute(&mut *self.inner).await.map(drop).map_err(failed("deleting a canary"))
    }

    /// Hashes of all packs that a canary has tried.
    pub async fn tried_packs(&mut self) -> Result<Vec<String>> {
        let rows = sqlx::query("SELECT DISTINCT hash FROM canaries").fetch_all(&mut *self.inner).await;
        rows.map_err(failed("reading canaries"))?.iter().map(|row| Row(row).text("hash")).collect()
    }

    /// The last canaries, newest first.
    pub async fn canaries(&mut self, limit: u32) -> Result<Vec<StoredCanary>> {
        self.canaries_before(None, limit).await
    }

    /// The last canaries before the one with this number, if one is given; newest first.
    pub async fn canaries_before(&mut self, number: Option<i64>, limit: u32) -> Result<Vec<StoredCanary>> {
        let rows = sqlx::query("SELECT * FROM canaries WHERE number < $1 ORDER BY number DESC LIMIT $2")
            .bind(number.unwrap_or(i64::MAX))
            .bind(i64::from(limit))
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading canaries"))?;
        rows.iter().map(|row| read_canary(&Row(row))).collect()
    }
}

fn read_canary(row: &Row<'_>) -> Result<StoredCanary> {
    Ok(StoredCanary {
        number: row.int("number")?,
        hash: row.text("hash")?,
        base: row.text("base")?,
        plan: row.json("plan")?,
        hosts: row.list("hosts")?.into_iter().collect(),
        excused: row.list("excused")?.into_iter().collect(),
        started_at: row.timestamp("started_at")?,
        author: row.text("author")?,
        message: row.text("message")?,
        end: row.json_if_any("ending")?,
    })
}
