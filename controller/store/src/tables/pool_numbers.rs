//! Pools of unique numbers: VNIs, VLANs, AS numbers.

use std::collections::HashSet;

use fleet::{NumberPool, PoolChange};
use proto::MachineId;
use sqlx::{AssertSqlSafe, any::AnyRow};
use types::Timestamp;

use crate::{
    error::{Result, StoreError, failed},
    sql::{CHUNK, Row, micros, rows},
    writer::Tx,
};

impl Tx {
    /// Assigns a number to an owner.
    ///
    /// # Errors
    /// [`StoreError::Taken`] if it has another owner, or the owner has another number of the pool.
    pub async fn claim_number(&mut self, pool: NumberPool, number: u32, owner: &str, now: Timestamp) -> Result<()> {
        self.claim_numbers(pool, &[(number, owner)], now).await
    }

    /// Assigns numbers to their owners, all or none.
    ///
    /// # Errors
    /// [`StoreError::Taken`] if one has another owner, or an owner has another number of the pool.
    pub async fn claim_numbers(&mut self, pool: NumberPool, wanted: &[(u32, &str)], now: Timestamp) -> Result<()> {
        for some in wanted.chunks(CHUNK) {
            let mut query = sqlx::query(AssertSqlSafe(format!(
                "INSERT INTO pool_numbers (pool, number, owner, since) VALUES {} ON CONFLICT DO NOTHING RETURNING number",
                rows(4, some.len())
            )));
            for (number, owner) in some {
                query = query.bind(pool.name()).bind(i64::from(*number)).bind(*owner).bind(micros(now));
            }
            let claimed = query.fetch_all(&mut *self.inner).await.map_err(failed("claiming numbers"))?;
            let given = claimed.iter().map(|row| Row(row).number("number")).collect::<Result<HashSet<u32>>>()?;
            for (number, _) in some {
                if !given.contains(number) {
                    self.in_use.invalidate();
                    return Err(StoreError::taken(pool.name(), number));
                }
                self.in_use.claimed((pool, *number));
                self.touched.held.push(PoolChange::Numbers(pool, 1));
            }
            for (_, owner) in some {
                self.changing_of(owner);
            }
        }
        Ok(())
    }

    /// Those of the machines that have no number of this pool, in their order.
    pub async fn without_number(&mut self, pool: NumberPool, machines: &[MachineId]) -> Result<Vec<MachineId>> {
        self.not_owners("pool_numbers", pool.name(), machines).await
    }

    /// The number of an owner, if any.
    pub async fn number_of(&mut self, pool: NumberPool, owner: &str) -> Result<Option<u32>> {
        let row = sqlx::query("SELECT number FROM pool_numbers WHERE pool = $1 AND owner = $2")
            .bind(pool.name())
            .bind(owner)
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading a number"))?;
        row.map(|row| Row(&row).number("number")).transpose()
    }

    /// Assigned numbers of a pool, in ascending order.
    pub async fn numbers_taken(&mut self, pool: NumberPool) -> Result<Vec<u32>> {
        let rows = sqlx::query("SELECT number FROM pool_numbers WHERE pool = $1 ORDER BY number")
            .bind(pool.name())
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading a pool"))?;
        rows.iter().map(|row| Row(row).number("number")).collect()
    }

    /// Releases all numbers of an owner.
    pub async fn release_numbers(&mut self, owner: &str) -> Result<()> {
        let released = sqlx::query("DELETE FROM pool_numbers WHERE owner = $1 RETURNING pool, number")
            .bind(owner)
            .fetch_all(self.changing_of(owner))
            .await
            .map_err(failed("releasing numbers"))?;
        self.released_numbers(&released)
    }

    /// Notes that the numbers of deleted rows are free.
    pub(crate) fn released_numbers(&mut self, rows: &[AnyRow]) -> Result<()> {
        for row in rows {
            let pool: NumberPool = Row(row).parsed("pool")?;
            self.in_use.released((pool, Row(row).number::<u32>("number")?));
            self.touched.held.push(PoolChange::Numbers(pool, -1));
        }
        Ok(())
    }
}
