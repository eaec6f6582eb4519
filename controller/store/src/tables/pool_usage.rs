//! Counts the numbers in use.

use std::collections::BTreeMap;

use fleet::NumberPool;

use crate::{
    error::{Result, failed},
    sql::Row,
    writer::Tx,
};

impl Tx {
    /// Counts the numbers in use, or only those of forgotten owners, which are few.
    pub(crate) async fn count_numbers(&mut self, only_forgotten: bool) -> Result<BTreeMap<NumberPool, u64>> {
        let count = match only_forgotten {
            // Grouped by the column itself, SQLite would read all numbers in its order, and not only the forgotten ones.
            true => {
                "SELECT pool || '' AS pool, COUNT(*) AS held FROM pool_numbers WHERE forgotten_at IS NOT NULL \
                 GROUP BY pool || ''"
            }
            false => "SELECT pool, COUNT(*) AS held FROM pool_numbers GROUP BY pool",
        };
        let rows = sqlx::query(count).fetch_all(&mut *self.inner).await.map_err(failed("counting numbers"))?;
        rows.iter().map(Row).map(|row| Ok((row.parsed("pool")?, row.number("held")?))).collect()
    }
}
