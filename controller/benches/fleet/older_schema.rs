//! Lets an older program use an SQLite database that this build has filled, and so migrated.

use anyhow::Result;
use sqlx::{AnyConnection, AssertSqlSafe, Connection as _, Row as _};

/// Lists the statement that would drop each index, table and column, in an order in which they can run.
const DROPS: &str = "SELECT 1, name, 'DROP INDEX ' || name FROM sqlite_master WHERE type = 'index' AND sql IS NOT NULL \
     UNION ALL SELECT 2, name, 'DROP TABLE ' || name FROM sqlite_master WHERE type = 'table' \
     UNION ALL SELECT 3, tables.name, 'ALTER TABLE ' || tables.name || ' DROP COLUMN ' || columns.name \
     FROM sqlite_master AS tables, pragma_table_info(tables.name) AS columns WHERE tables.type = 'table' \
     UNION ALL SELECT 4, '', 'DELETE FROM _sqlx_migrations WHERE version = ' || version FROM _sqlx_migrations ORDER BY 1";

#[derive(PartialEq)]
struct Part {
    /// The index or the table that it is, or is in.
    name: String,
    drop: String,
}

/// What a database consists of.
pub(crate) struct Schema(Vec<Part>);

impl Schema {
    /// Returns `None` for PostgreSQL.
    pub(crate) async fn of(database: &str) -> Result<Option<Self>> {
        if !database.starts_with("sqlite:") {
            return Ok(None);
        }
        sqlx::any::install_default_drivers();
        let mut connection = AnyConnection::connect(database).await?;
        let parts = parts(&mut connection).await?;
        connection.close().await?;
        Ok(Some(Self(parts)))
    }

    /// Drops all that was added since. That undoes migrations as long as they only add.
    pub(crate) async fn restore(&self, database: &str) -> Result<()> {
        let mut connection = AnyConnection::connect(database).await?;
        let mut dropped = Vec::new();
        for part in parts(&mut connection).await? {
            if self.0.contains(&part) || dropped.contains(&part.name) {
                continue;
            }
            if part.drop.starts_with("DROP TABLE") {
                dropped.push(part.name);
            }
            sqlx::raw_sql(AssertSqlSafe(part.drop)).execute(&mut connection).await?;
        }
        Ok(connection.close().await?)
    }
}

async fn parts(connection: &mut AnyConnection) -> Result<Vec<Part>> {
    let rows = sqlx::query(DROPS).fetch_all(connection).await?;
    rows.iter().map(|row| Ok(Part { name: row.try_get(1)?, drop: row.try_get(2)? })).collect()
}
