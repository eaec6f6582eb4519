//! Brings the tables to the layout of this release, and tells whether they have it.

use sqlx::{AnyConnection, AnyPool, Connection as _};

use super::first_release;
use crate::{sql::MIGRATOR, writer::Store};

/// Fails if there is no such table, which also means that the database is new.
const APPLIED: &str = "SELECT version FROM _sqlx_migrations";

/// Migrates the tables. Returns whether there were none.
pub(crate) async fn migrate(pool: &AnyPool) -> Result<bool, String> {
    let before = sqlx::query(APPLIED).fetch_all(pool).await.unwrap_or_default();
    first_release::note_origin(pool, before.len()).await.map_err(|error| error.to_string())?;
    MIGRATOR.run(pool).await.map_err(|error| error.to_string())?;
    Ok(before.is_empty())
}

impl Store {
    /// Whether opening a database neither creates nor migrates it. False if it cannot be reached.
    pub async fn is_up_to_date(url: &str) -> bool {
        sqlx::any::install_default_drivers();
        let Ok(mut connection) = AnyConnection::connect(url).await else { return false };
        let applied = sqlx::query(APPLIED).fetch_all(&mut connection).await.unwrap_or_default();
        connection.close().await.is_ok() && applied.len() == MIGRATOR.iter().count()
    }
}
