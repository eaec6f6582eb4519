//! Pools of connections to each kind of database, and how a new connection is set up.

use std::time::Duration;

use sqlx::{AnyConnection, Connection as _, Executor as _, any::AnyPoolOptions};

use crate::error::{StoreError, carried};

/// Time limit for a connection, or for the lock of writers.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(10);

/// Time limit for checking an idle connection.
const CHECK_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns a row unless a transaction was open before it, and fails within one that has failed.
const OUTSIDE_TRANSACTION: &str = "SELECT 1 WHERE transaction_timestamp() = statement_timestamp()";

pub(crate) fn postgres_pool(connections: u32) -> AnyPoolOptions {
    AnyPoolOptions::new()
        .max_connections(connections)
        .acquire_timeout(TIMEOUT)
        .test_before_acquire(false)
        .after_connect(|connection, _| Box::pin(set_up_postgres(connection)))
        .before_acquire(|connection, _| Box::pin(answers(connection)))
        .after_release(|connection, _| Box::pin(is_session_reusable(connection)))
}

/// Returns the pool of a leader, which takes no connection to a replica. A name can lead to two servers while it moves.
pub(crate) fn primary_pool(connections: u32) -> AnyPoolOptions {
    postgres_pool(connections).after_connect(|connection, _| {
        Box::pin(async move {
            check_writable(connection).await?;
            set_up_postgres(connection).await
        })
    })
}

/// Refuses a URL with a list of hosts, which the driver would take for one wrong name or port.
pub(crate) fn check_one_host(url: &str) -> Result<(), StoreError> {
    let without_query = url.split('?').next().unwrap_or_default();
    let from_host = without_query.rsplit_once('@').or_else(|| without_query.split_once("://")).unwrap_or_default().1;
    if !from_host.split('/').next().unwrap_or_default().contains(',') {
        return Ok(());
    }
    let fault = "only one host is supported: give a name or a proxy that leads to the primary".to_owned();
    Err(StoreError::Open { url: fleet::config::without_passwords(url), fault })
}

/// Refuses a replica, and a server or a user that is read-only by its settings.
pub(crate) async fn check_writable(connection: &mut AnyConnection) -> Result<(), sqlx::Error> {
    let writable = sqlx::query("SELECT 1 WHERE current_setting('transaction_read_only') = 'off'");
    if writable.fetch_optional(connection).await?.is_some() {
        return Ok(());
    }
    let fault = "the server is a replica or read-only: the database's URL has to lead to the primary".to_owned();
    Err(carried(StoreError::Unavailable { doing: "connecting", fault }))
}

/// Whether an idle connection responds in time; otherwise it is replaced.
async fn answers(connection: &mut AnyConnection) -> Result<bool, sqlx::Error> {
    match tokio::time::timeout(CHECK_TIMEOUT, connection.ping()).await {
        Ok(answer) => answer.map(|()| true),
        Err(_) => Err(sqlx::Error::PoolTimedOut),
    }
}

/// Whether a connection that is returned to the pool can be used again. If its COMMIT or ROLLBACK failed, it still
/// counts as within a transaction and cannot begin another, so it is closed.
///
/// After a BEGIN that failed or was given up, only the server knows of the transaction. So the server is asked, too.
async fn is_session_reusable(connection: &mut AnyConnection) -> Result<bool, sqlx::Error> {
    // This also rolls back a dropped transaction.
    let check = connection.execute(sqlx::raw_sql(OUTSIDE_TRANSACTION));
    let answer = tokio::time::timeout(CHECK_TIMEOUT, check).await.map_err(|_| sqlx::Error::PoolTimedOut)??;
    Ok(answer.rows_affected() == 1 && !connection.is_in_transaction())
}

/// The same for a file, which cannot stop responding: the next writer waits for this.
pub(crate) async fn is_file_reusable(connection: &mut AnyConnection) -> Result<bool, sqlx::Error> {
    if !connection.is_in_transaction() {
        return Ok(true);
    }
    // This also rolls back a dropped transaction.
    Ok(answers(connection).await? && !connection.is_in_transaction())
}

pub(crate) fn sqlite_pool(connections: u32) -> AnyPoolOptions {
    AnyPoolOptions::new()
        .max_connections(connections)
        .min_connections(1)
        .idle_timeout(None)
        .max_lifetime(None)
        // There is no server that could have gone away.
        .test_before_acquire(false)
        .acquire_timeout(TIMEOUT)
        .after_connect(|connection, _| Box::pin(set_up_sqlite(connection)))
}

/// Without this, a client that hangs within a transaction would block all other writers.
async fn set_up_postgres(connection: &mut AnyConnection) -> Result<(), sqlx::Error> {
    sqlx::query("SET idle_in_transaction_session_timeout = '10s'").execute(connection).await.map(drop)
}

pub(crate) async fn set_up_sqlite(connection: &mut AnyConnection) -> Result<(), sqlx::Error> {
    let pragmas = [
        "PRAGMA busy_timeout = 5000",
        "PRAGMA journal_mode = WAL",
        "PRAGMA synchronous = FULL",
        "PRAGMA foreign_keys = ON",
        // What savepoints may have to roll back is not written to temporary files.
        "PRAGMA temp_store = MEMORY",
        // 8 MiB, for the inner pages of a large site's indexes. Not more: many commits go through the whole cache.
        "PRAGMA cache_size = -8192",
        // 40 MiB. A commit that has to copy the log holds up all writers, so the task `checkpoint` does most of it before.
        "PRAGMA wal_autocheckpoint = 10000",
    ];
    for pragma in pragmas {
        sqlx::query(pragma).execute(&mut *connection).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::check_one_host;

    #[test]
    fn only_a_list_of_hosts_is_refused_for_its_comma() {
        for url in ["postgres://a,b/site", "postgres://site:secret@a:5432,b:5432/site?target_session_attrs=read-write"]
        {
            let refusal = check_one_host(url).unwrap_err().to_string();
            assert!(refusal.contains("only one host") && !refusal.contains("secret"), "{refusal}");
        }
        for url in ["postgres://site:a,b@db/site", "postgres://db/a,b", "postgres://db/site?options=a,b"] {
            check_one_host(url).unwrap();
        }
    }
}
