//! The start on a database of a former release. That release cannot undo a migration, so all checks come before it.

use std::{path::Path, pin::Pin, time::Duration};

use fleet::Config;
use store::Store;
use tokio::runtime::{Handle, RuntimeFlavor};
use tracing::warn;

use super::{
    check::{Wanted, before_writing, check_with},
    check_rule_settings,
    checked::Checked,
    error::ServeError,
    inputs::read_site_file,
    site_input::SiteInput,
};

/// A standby also waits for a server that does not answer.
const INSPECTION_TIMEOUT: Duration = Duration::from_secs(10);

/// If a standby's takeover would migrate the database: refuses now what would be refused then.
pub(super) async fn check_standby(config: &Config, file: Option<&SiteInput>) -> Result<(), ServeError> {
    if let Ok(Some(_)) = tokio::time::timeout(INSPECTION_TIMEOUT, former_schema(config)).await {
        check(config, file).await?;
        warn!(
            "this standby migrates the database when it takes over, and older releases cannot use it then: to go back, \
             you need a `pg_dump` from before"
        );
    }
    Ok(())
}

/// If opening the database would migrate it: checks all that a start needs, and copies an SQLite file aside. The lock of
/// a server's database has to be held.
pub(super) async fn prepare(config: &Config, file: Option<&SiteInput>) -> Result<(), ServeError> {
    let Some(schema) = former_schema(config).await else { return Ok(()) };
    let path = config.database.strip_prefix("sqlite:").map(Path::new);
    if let Some(path) = path {
        Store::wait_until_unused(path).await?;
    }
    // A standby may have waited for weeks.
    let current = if config.standby { read_site_file(config).await? } else { None };
    beside_other_tasks(Box::pin(check(config, current.as_ref().or(file)))).await?;
    before_writing(config)?;
    match path {
        Some(path) => {
            let copy = Store::copy_before_migration(path, schema).await?;
            warn!(copy = %copy.display(), "the database is migrated; older releases can use only this copy");
        }
        None => warn!(
            "the database is migrated, and older releases cannot use it: to go back, restore a `pg_dump` from before"
        ),
    }
    Ok(())
}

/// Awaits work that computes for seconds. On a worker of the runtime, it could stall the task that keeps the leader lock.
/// The work is boxed, because each call on its way would otherwise copy it onto the stack.
async fn beside_other_tasks<T>(work: Pin<Box<impl Future<Output = T>>>) -> T {
    let runtime = Handle::current();
    if runtime.runtime_flavor() == RuntimeFlavor::MultiThread {
        tokio::task::block_in_place(|| runtime.block_on(work))
    } else {
        work.await
    }
}

/// The schema of a database that lacks migrations. If it cannot be read, opening it reports why.
async fn former_schema(config: &Config) -> Option<usize> {
    let inspected = Store::inspect(&config.database).await.ok()??;
    (inspected.migrations_due > 0).then_some(inspected.schema)
}

async fn check(config: &Config, file: Option<&SiteInput>) -> Result<(), ServeError> {
    for (part, checked) in check_with(config, Ok(file), Wanted::Faults).await {
        // The start has checked the clients already, and goes on with an expired certificate.
        if let Checked::Wrong(error) = checked
            && part != "clients"
            && part != check_rule_settings::PART
        {
            warn!("the database is not migrated, and its release can still use it; `check-config` names all faults");
            return Err(error);
        }
    }
    Ok(())
}
