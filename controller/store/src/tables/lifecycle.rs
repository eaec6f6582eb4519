//! A host's lifecycle: state, version, counters, notes, last outcome. Transitions are compare-and-set.

use fleet::{LifecycleState, Transition, TransitionRecord};
use proto::{ConfigVersion, MachineId};
use types::Timestamp;

use crate::{
    error::{Result, StoreError, failed},
    sql::{BatchRow, BatchStatement, Row, micros, to_json},
    writer::{Parts, Tx},
};

/// Transitions kept for one host.
const HISTORY_KEPT: i64 = 250;

static SET_LIFECYCLE: BatchStatement = BatchStatement {
    text: "UPDATE hosts SET dpu_states = column3, counters = column4, notes = column5, failure = column6, \
           outcome = column7, state_version = column8, state = COALESCE(column9, state) \
           FROM $rows WHERE id = column1 AND state_version = column2",
    doing: "storing a host's state",
    refusal: Some(|host| StoreError::conflict("state of host", host)),
};

static ADD_HISTORY: BatchStatement = BatchStatement {
    text: "INSERT INTO history (host_id, from_state, to_state, state_version, at, pack_hash, reason, snapshot, number) \
           SELECT given.*, COALESCE((SELECT MAX(number) FROM history WHERE host_id = column1), 0) + 1 FROM $rows",
    doing: "writing a host's history",
    refusal: None,
};

/// Removes the entry that the newest one has pushed out.
static TRIM_HISTORY: BatchStatement = BatchStatement {
    text: "DELETE FROM history WHERE (host_id, number) IN \
           (SELECT column1, (SELECT MAX(number) FROM history WHERE host_id = column1) - column2 FROM $rows)",
    doing: "trimming a host's history",
    refusal: None,
};

impl Tx {
    /// A host's place in its lifecycle.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if the host is not known.
    pub async fn life(&mut self, host: &MachineId) -> Result<LifecycleState> {
        if let Some(record) = self.unchanged(host, Parts::LIFE) {
            return Ok(record.life.clone());
        }
        let row = sqlx::query(
            "SELECT state, state_version, dpu_states, counters, notes, failure, outcome FROM hosts WHERE id = $1",
        )
        .bind(host.as_str())
        .fetch_optional(&mut *self.inner)
        .await
        .map_err(failed("reading a host's state"))?
        .ok_or_else(|| StoreError::missing("host", host))?;
        read_lifecycle(&Row(&row))
    }

    /// Moves a host to another state, with the next version and a history entry. Work orders of the former state are
    /// withdrawn.
    ///
    /// # Errors
    /// [`StoreError::Conflict`] if the state version is no longer `read`; then nothing is written.
    pub async fn commit_transition(
        &mut self,
        host: &MachineId,
        read: ConfigVersion,
        transition: &Transition,
        now: Timestamp,
    ) -> Result<ConfigVersion> {
        let before = self.life(host).await?;
        if before.version != read {
            return Err(StoreError::conflict("state of host", host));
        }
        let next = read.next(now.micros());
        let Transition { to, dpus, counters, notes, failure, outcome, pack_hash, snapshot } = transition.clone();
        let entry = ADD_HISTORY.row(host).text(&before.state).text(&to).text(next).int(micros(now));
        let entry = entry.text(pack_hash).text(&outcome.reason).text_if_any(snapshot);
        let life = LifecycleState { state: to, version: next, dpus, counters, notes, failure, outcome };
        self.changing_only(host, Parts::LIFE).write(lifecycle_row(host, read, &life)?).await?;
        self.inner.write(entry).await?;
        // Each entry has a version of its own.
        if next.number() > HISTORY_KEPT.unsigned_abs() {
            self.inner.write(TRIM_HISTORY.row(host).int(HISTORY_KEPT)).await?;
        }
        self.withdraw_work(host, next, &transition.dpus, now).await?;
        Ok(next)
    }

    /// Stores the result of a decision that keeps a host in its state: outcome, DPU states, counters, notes and
    /// failure. The state version stays the same.
    ///
    /// # Errors
    /// [`StoreError::Conflict`] if `life.version` is no longer the host's state version.
    pub async fn store_stay(&mut self, host: &MachineId, life: &LifecycleState) -> Result<()> {
        self.changing_only(host, Parts::LIFE).write(lifecycle_row(host, life.version, life)?).await
    }

    /// Transitions of a host, newest first, at most `limit`.
    pub async fn history(&mut self, host: &MachineId, limit: u32) -> Result<Vec<TransitionRecord>> {
        let rows = sqlx::query("SELECT * FROM history WHERE host_id = $1 ORDER BY number DESC LIMIT $2")
            .bind(host.as_str())
            .bind(i64::from(limit))
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading a host's history"))?;
        rows.iter()
            .map(|row| {
                let row = Row(row);
                Ok(TransitionRecord {
                    from: row.text("from_state")?.as_str().into(),
                    to: row.text("to_state")?.as_str().into(),
                    version: row.parsed("state_version")?,
                    at: row.timestamp("at")?,
                    pack_hash: row.text("pack_hash")?,
                    reason: row.text("reason")?,
                    snapshot: row.text_if_any("snapshot")?,
                })
            })
            .collect()
    }
}

/// What replaces a host's life of the version that was `read`. The state changes only with its version.
fn lifecycle_row(host: &MachineId, read: ConfigVersion, life: &LifecycleState) -> Result<BatchRow> {
    Ok(SET_LIFECYCLE
        .row(host)
        .text(read)
        .text(to_json("dpu_states", &life.dpus)?)
        .text(to_json("counters", &life.counters)?)
        .text(to_json("notes", &life.notes)?)
        .text_if_any(life.failure.as_ref().map(|failure| to_json("failure", failure)).transpose()?)
        .text(to_json("outcome", &life.outcome)?)
        .text(life.version)
        .text_if_any((life.version != read).then_some(&life.state)))
}

pub(crate) fn read_lifecycle(row: &Row<'_>) -> Result<LifecycleState> {
    Ok(LifecycleState {
        state: row.text("state")?.as_str().into(),
        version: row.parsed("state_version")?,
        dpus: row.json("dpu_states")?,
        counters: row.json("counters")?,
        notes: row.json("notes")?,
        failure: row.json_if_any("failure")?,
        outcome: row.json("outcome")?,
    })
}
