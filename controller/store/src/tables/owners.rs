//! Finds the machines that own nothing of a pool yet.

use std::collections::HashSet;

use proto::MachineId;
use sqlx::AssertSqlSafe;

use crate::{
    error::{Result, failed},
    sql::{CHUNK, Row, placeholders},
    writer::Tx,
};

impl Tx {
    /// Those of the machines that own nothing of a pool in `table`, in their order.
    pub(crate) async fn not_owners(
        &mut self,
        table: &'static str,
        pool: &str,
        machines: &[MachineId],
    ) -> Result<Vec<MachineId>> {
        let mut others = Vec::new();
        for some in machines.chunks(CHUNK) {
            let keys = placeholders(2, some.len());
            let text = format!("SELECT owner FROM {table} WHERE pool = $1 AND owner IN ({keys})");
            let query = sqlx::query(AssertSqlSafe(text)).bind(pool);
            let query = some.iter().fold(query, |query, id| query.bind(id.as_str()));
            let found = query.fetch_all(&mut *self.inner).await.map_err(failed("reading who owns what"))?;
            let owners = found.iter().map(|row| Row(row).text("owner")).collect::<Result<HashSet<_>>>()?;
            others.extend(some.iter().filter(|id| !owners.contains(id.as_str())).cloned());
        }
        Ok(others)
    }
}
