//! Recorded decisions, many in one row, limited in size and age.

use types::Timestamp;

use crate::{
    error::{Result, failed},
    sql::{Row, micros},
    writer::Tx,
};

/// Decisions that were written together.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DecisionBatch {
    /// Time of the first one.
    pub first_at: Timestamp,
    /// Time of the last one.
    pub last_at: Timestamp,
    /// Decisions since the batch before that were not recorded.
    pub lost: u64,
    /// The decisions; the store does not look at them.
    pub packed: String,
}

impl Tx {
    /// Appends batches, and deletes those that end before `oldest` or are followed by `most_bytes` or more.
    pub async fn add_decisions(&mut self, batches: &[DecisionBatch], oldest: Timestamp, most_bytes: i64) -> Result<()> {
        let doing = "recording decisions";
        let last = sqlx::query("SELECT end_offset FROM decision_batches ORDER BY end_offset DESC LIMIT 1");
        let last = last.fetch_optional(&mut *self.inner).await.map_err(failed(doing))?;
        let mut end = last.map_or(Ok(0), |row| Row(&row).int("end_offset"))?;
        for batch in batches {
            end = end.saturating_add(i64::try_from(batch.packed.len().max(1)).unwrap_or(i64::MAX));
            sqlx::query(
                "INSERT INTO decision_batches (end_offset, first_at, last_at, lost, packed) VALUES ($1, $2, $3, $4, $5)",
            )
            .bind(end)
            .bind(micros(batch.first_at))
            .bind(micros(batch.last_at))
            .bind(i64::try_from(batch.lost).unwrap_or(i64::MAX))
            .bind(&batch.packed)
            .execute(&mut *self.inner)
            .await
            .map_err(failed(doing))?;
        }
        for (statement, bound) in [
            ("DELETE FROM decision_batches WHERE end_offset <= $1", end - most_bytes),
            ("DELETE FROM decision_batches WHERE last_at < $1", micros(oldest)),
        ] {
            sqlx::query(statement).bind(bound).execute(&mut *self.inner).await.map_err(failed(doing))?;
        }
        Ok(())
    }

    /// Batches with decisions from `since` on, oldest first, each with the position `after` which the next ones are.
    pub async fn decisions(&mut self, since: Timestamp, after: i64, limit: u32) -> Result<Vec<(i64, DecisionBatch)>> {
        let rows = sqlx::query(
            "SELECT * FROM decision_batches WHERE end_offset > $1 AND last_at >= $2 ORDER BY end_offset LIMIT $3",
        )
        .bind(after)
        .bind(micros(since))
        .bind(i64::from(limit))
        .fetch_all(&mut *self.inner)
        .await
        .map_err(failed("reading recorded decisions"))?;
        let read = |row| {
            let row = Row(row);
            let (first_at, last_at) = (row.timestamp("first_at")?, row.timestamp("last_at")?);
            let batch = DecisionBatch { first_at, last_at, lost: row.number("lost")?, packed: row.text("packed")? };
            Ok((row.int("end_offset")?, batch))
        };
        rows.iter().map(read).collect()
    }

    /// Time of the oldest recorded decision.
    pub async fn decisions_begin(&mut self) -> Result<Option<Timestamp>> {
        let first = sqlx::query("SELECT first_at FROM decision_batches ORDER BY end_offset LIMIT 1");
        let first = first.fetch_optional(&mut *self.inner).await.map_err(failed("reading recorded decisions"))?;
        first.map(|row| Row(&row).timestamp("first_at")).transpose()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::writer::Store;

    #[tokio::test]
    async fn the_oldest_batches_go_at_either_limit() {
        let store = Store::open("sqlite::memory:").await.unwrap();
        let mut tx = store.write().await.unwrap();
        let at = Timestamp::from_micros;
        for (time, oldest, most_bytes, kept) in [
            (1, 0, 30, &[1][..]),
            (2, 0, 30, &[1, 2]),
            (3, 0, 30, &[1, 2, 3]),
            (4, 0, 30, &[2, 3, 4]),
            (5, 4, 99, &[4, 5]),
        ] {
            let batch = DecisionBatch { first_at: at(time), last_at: at(time), lost: 0, packed: "x".repeat(10) };
            tx.add_decisions(&[batch], at(oldest), most_bytes).await.unwrap();
            let batches = tx.decisions(at(0), 0, 9).await.unwrap();
            assert_eq!(batches.iter().map(|(_, batch)| batch.last_at.micros()).collect::<Vec<_>>(), kept);
        }
    }
}
