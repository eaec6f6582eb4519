//! Statements for many rows at once: each statement costs more than its rows do.

use std::{collections::HashSet, fmt::Write as _};

use proto::MachineId;
use sqlx::AssertSqlSafe;

use super::{Result, Tx, error::failed, row::Row};

/// Rows or keys in one statement. Not more, because SQLite goes through all places of a statement for the name of each.
pub(super) const CHUNK: usize = 50;

/// Places for the values of so many rows: `($1, $2), ($3, $4)`.
pub(super) fn rows(columns: usize, rows: usize) -> String {
    let rows = (0..rows).map(|row| format!("({})", places(row * columns + 1, columns)));
    rows.collect::<Vec<_>>().join(", ")
}

/// So many places from a number on: `$2, $3, $4`.
pub(super) fn places(first: usize, count: usize) -> String {
    let mut text = String::new();
    for place in first..first + count {
        // Writing to a string does not fail.
        let _ = write!(text, "{}${place}", if place == first { "" } else { ", " });
    }
    text
}

impl Tx {
    /// Those of the machines that own nothing of a pool in `table`, in their order.
    pub(super) async fn not_owners(
        &mut self,
        table: &'static str,
        pool: &str,
        machines: &[MachineId],
    ) -> Result<Vec<MachineId>> {
        let mut others = Vec::new();
        for some in machines.chunks(CHUNK) {
            let keys = places(2, some.len());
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_numbered_through() {
        assert_eq!(rows(2, 3), "($1, $2), ($3, $4), ($5, $6)");
        assert_eq!(places(2, 3), "$2, $3, $4");
    }
}
