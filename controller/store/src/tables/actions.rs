//! The action journal's rows: written before an action runs, completed after.

use fleet::{Action, ActionStatus};
use proto::{ConfigVersion, MachineId};
use serde_json::Value;
use types::Timestamp;

use crate::{
    error::{Result, StoreError, failed},
    sql::{Row, micros, to_json},
    writer::{Parts, Tx},
};

/// Actions kept for one host.
const ACTIONS_KEPT: i64 = 250;
/// Actions that have not failed, which are kept and read with a record, however many have failed since.
const UNFAILED_KEPT: i64 = 100;

impl Tx {
    /// Records that an action is about to run. Returns its number in the host's journal.
    ///
    /// # Errors
    /// If the database fails; then the action must not run.
    pub async fn intend_action(
        &mut self,
        host: &MachineId,
        state_version: ConfigVersion,
        name: &str,
        target: &str,
        arguments: &Value,
        now: Timestamp,
    ) -> Result<u32> {
        let last = sqlx::query("SELECT COALESCE(MAX(number), 0) AS number FROM actions WHERE host_id = $1")
            .bind(host.as_str())
            .fetch_one(&mut *self.inner)
            .await
            .map_err(failed("reading the action journal"))?;
        let number = Row(&last).number::<u32>("number")?.saturating_add(1);
        sqlx::query(
            "INSERT INTO actions (host_id, number, state_version, name, target, arguments, status, intended_at, error) \
             VALUES ($1, $2, $3, $4, $5, $6, 'intended', $7, '')",
        )
        .bind(host.as_str())
        .bind(i64::from(number))
        .bind(state_version.to_string())
        .bind(name)
        .bind(target)
        .bind(to_json("arguments", arguments)?)
        .bind(micros(now))
        .execute(self.changing_only(host, Parts::JOURNAL))
        .await
        .map_err(failed("writing the action journal"))?;
        sqlx::query(
            "DELETE FROM actions WHERE host_id = $1 AND number <= $2 AND number NOT IN \
             (SELECT number FROM actions WHERE host_id = $1 AND status <> 'failed' ORDER BY number DESC LIMIT $3)",
        )
        .bind(host.as_str())
        .bind(i64::from(number) - ACTIONS_KEPT)
        .bind(UNFAILED_KEPT)
        .execute(self.changing_only(host, Parts::JOURNAL))
        .await
        .map_err(failed("trimming the action journal"))?;
        Ok(number)
    }

    /// Records how an action ended; `error` is empty if it succeeded.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if there is no such line.
    pub async fn finish_action(
        &mut self,
        host: &MachineId,
        number: u32,
        status: ActionStatus,
        error: &str,
        now: Timestamp,
    ) -> Result<()> {
        let done = sqlx::query(
            "UPDATE actions SET status = $1, finished_at = $2, error = $3 WHERE host_id = $4 AND number = $5",
        )
        .bind(status.to_string())
        .bind(micros(now))
        .bind(error)
        .bind(host.as_str())
        .bind(i64::from(number))
        .execute(self.changing_only(host, Parts::JOURNAL))
        .await
        .map_err(failed("completing the action journal"))?;
        if done.rows_affected() == 0 { Err(StoreError::missing("action", number)) } else { Ok(()) }
    }

    /// Takes the lines up to this number out of the host's record, except those of one action. [`Tx::actions`] still has
    /// them.
    pub async fn archive_actions(&mut self, host: &MachineId, last: u32, except: &str) -> Result<()> {
        sqlx::query(
            "UPDATE actions SET archived = 1 WHERE host_id = $1 AND number <= $2 AND name <> $3 AND archived = 0",
        )
        .bind(host.as_str())
        .bind(i64::from(last))
        .bind(except)
        .execute(self.changing_only(host, Parts::JOURNAL))
        .await
        .map_err(failed("archiving the action journal"))?;
        Ok(())
    }

    /// Replaces the stored arguments of an action.
    pub async fn put_action_arguments(&mut self, host: &MachineId, number: u32, arguments: &Value) -> Result<()> {
        sqlx::query("UPDATE actions SET arguments = $1 WHERE host_id = $2 AND number = $3")
            .bind(to_json("arguments", arguments)?)
            .bind(host.as_str())
            .bind(i64::from(number))
            .execute(self.changing_only(host, Parts::JOURNAL))
            .await
            .map_err(failed("writing the action journal"))?;
        Ok(())
    }

    /// Journal of a host, newest first, at most `limit`.
    pub async fn actions(&mut self, host: &MachineId, limit: u32) -> Result<Vec<Action>> {
        let rows = sqlx::query("SELECT * FROM actions WHERE host_id = $1 ORDER BY number DESC LIMIT $2")
            .bind(host.as_str())
            .bind(i64::from(limit))
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading the action journal"))?;
        rows.iter().map(|row| read_action(&Row(row))).collect()
    }
}

pub(crate) fn read_action(row: &Row<'_>) -> Result<Action> {
    Ok(Action {
        number: row.number("number")?,
        state_version: row.parsed("state_version")?,
        name: row.text("name")?,
        target: row.text("target")?,
        arguments: row.json("arguments")?,
        status: row.parsed("status")?,
        intended_at: row.timestamp("intended_at")?,
        finished_at: row.timestamp_if_any("finished_at")?,
        error: row.text("error")?,
    })
}
