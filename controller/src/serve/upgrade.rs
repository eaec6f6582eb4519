//! What comes before the migration of a database, which the former release cannot undo.

use std::{path::Path, time::Duration};

use tracing::warn;

use super::{Checked, ServeError, check_config};
use crate::{Config, store::Store};

/// A server that does not answer is waited for when it is opened.
const INSPECTION_TIMEOUT: Duration = Duration::from_secs(10);

/// If opening the database would migrate it: checks all that a start needs, and copies an SQLite file aside.
pub(super) async fn prepare(config: &Config) -> Result<(), ServeError> {
    let inspected = tokio::time::timeout(INSPECTION_TIMEOUT, Store::inspect(&config.database)).await;
    // Opening it reports why it cannot be read.
    let Ok(Ok(Some(inspected))) = inspected else { return Ok(()) };
    if inspected.migrations_due == 0 {
        return Ok(());
    }
    // The start has checked the clients already, and goes on with an expired certificate.
    for (_, checked) in check_config(config).await.into_iter().filter(|(part, _)| *part != "clients") {
        if let Checked::Wrong(error) = checked {
            warn!("the database is not migrated, and its release can still use it; `check-config` names all faults");
            return Err(error);
        }
    }
    match config.database.strip_prefix("sqlite:") {
        Some(path) => {
            let copy = Store::copy_before_migration(Path::new(path), inspected.schema).await?;
            warn!(copy = %copy.display(), "the database is migrated; older releases can use only this copy");
        }
        None => warn!(
            "the database is migrated once this controller leads, and older releases cannot use it then: to go back, \
             you need a `pg_dump` from before"
        ),
    }
    Ok(())
}
