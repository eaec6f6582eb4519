//! The PostgreSQL session that holds the leader lock. Each session has a unique name, so that a controller recognises
//! its own former session.

use std::{fmt, time::Duration};

use sqlx::{AnyConnection, Connection, any::AnyConnectOptions};

use super::{connections::check_writable, row::Row};
use crate::error::{Result, StoreError, failed};

/// A connection whose session has the lock.
#[derive(Debug)]
pub(crate) struct Session {
    connection: AnyConnection,
    id: SessionId,
}

/// Identifies a session by its server process and its unique name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SessionId {
    process: i64,
    name: String,
}

/// Result of trying to take the lock.
pub(crate) enum Attempt {
    Held(Session),
    /// Another session has it; `None` if that has ended in the meantime.
    HeldBy(Option<SessionId>),
}

/// Time limit for a response.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Tries to take the advisory lock of the controller that works on a PostgreSQL database.
const TAKE: &str =
    "SELECT CAST(CASE WHEN pg_try_advisory_lock(7237117975334838631) THEN 1 ELSE 0 END AS BIGINT) AS held";

/// Whether a connection's session has that lock, and can still write.
const STILL_HELD: &str = "SELECT COUNT(*) AS held FROM pg_locks WHERE locktype = 'advisory' AND granted \
     AND pid = pg_backend_pid() AND objsubid = 1 AND current_setting('transaction_read_only') = 'off' \
     AND ((CAST(classid AS BIGINT) << 32) | CAST(objid AS BIGINT)) = 7237117975334838631";

/// The session that has it in this database. Names of other roles' sessions are not visible.
const HOLDER: &str = "SELECT CAST(pg_locks.pid AS BIGINT) AS process, COALESCE(application_name, '') AS name \
     FROM pg_locks JOIN pg_database ON pg_database.oid = pg_locks.database AND datname = current_database() \
     LEFT JOIN pg_stat_activity ON pg_stat_activity.pid = pg_locks.pid \
     WHERE locktype = 'advisory' AND granted AND objsubid = 1 \
     AND ((CAST(classid AS BIGINT) << 32) | CAST(objid AS BIGINT)) = 7237117975334838631";

const NAME: &str =
    "SELECT set_config('application_name', $1, false) AS name, CAST(pg_backend_pid() AS BIGINT) AS process";

/// Seconds without a statement after which the server ends a session that has the lock: a paused or unreachable
/// controller must not keep others out.
pub(crate) const SILENCE_SECS: u32 = 5;

/// Has the server do that. PostgreSQL knows the setting since version 14.
const END_IF_SILENT: &str = "SELECT COUNT(set_config(name, $1, false)) AS settings FROM pg_settings \
     WHERE name = 'idle_session_timeout'";

const END: &str = "SELECT CAST(COUNT(pg_terminate_backend(pid)) AS BIGINT) AS ended FROM pg_stat_activity \
     WHERE CAST(pid AS BIGINT) = $1 AND application_name = $2";

const LOCKING: &str = "locking the database for this controller";

impl Session {
    /// Tries to take the lock on a separate connection with this unique name.
    pub(crate) async fn take(server: &AnyConnectOptions, name: String) -> Result<Attempt> {
        answered(LOCKING, async {
            let mut connection = AnyConnection::connect_with(server).await.map_err(failed(LOCKING))?;
            // A replica grants advisory locks too, but they keep nobody off the primary.
            check_writable(&mut connection).await.map_err(failed(LOCKING))?;
            let row = sqlx::query(NAME).bind(&name).fetch_one(&mut connection).await.map_err(failed(LOCKING))?;
            let id = SessionId { process: Row(&row).int("process")?, name };
            let row = sqlx::query(TAKE).fetch_one(&mut connection).await.map_err(failed(LOCKING))?;
            if Row(&row).int("held")? == 1 {
                let end = sqlx::query(END_IF_SILENT).bind(format!("{SILENCE_SECS}s"));
                end.fetch_one(&mut connection).await.map_err(failed(LOCKING))?;
                return Ok(Attempt::Held(Self { connection, id }));
            }
            Ok(Attempt::HeldBy(SessionId::of_holder(&mut connection).await?))
        })
        .await
    }

    /// Whether the session has the lock.
    pub(crate) async fn holds(&mut self) -> Result<bool> {
        let watching = failed("watching the lock of this controller");
        let row = sqlx::query(STILL_HELD).fetch_one(&mut self.connection).await.map_err(watching)?;
        Ok(Row(&row).int("held")? > 0)
    }

    pub(crate) fn id(&self) -> &SessionId {
        &self.id
    }
}

impl SessionId {
    /// Its unique name.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// The session that has the lock now.
    pub(crate) async fn of_holder(connection: &mut AnyConnection) -> Result<Option<Self>> {
        let row = sqlx::query(HOLDER).fetch_optional(connection).await.map_err(failed(LOCKING))?;
        let holder = row.as_ref().map(|row| {
            let row = Row(row);
            Ok(Self { process: row.int("process")?, name: row.text("name")? })
        });
        holder.transpose()
    }

    /// Terminates this session, if it still exists.
    pub(crate) async fn end(&self, server: &AnyConnectOptions) -> Result<()> {
        let doing = "ending this controller's former session";
        answered(doing, async {
            let mut connection = AnyConnection::connect_with(server).await.map_err(failed(doing))?;
            let end = sqlx::query(END).bind(self.process).bind(&self.name);
            end.fetch_one(&mut connection).await.map_err(failed(doing))?;
            Ok(())
        })
        .await
    }
}

impl fmt::Display for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "session {} ({})", self.process, self.name.escape_debug())
    }
}

async fn answered<T>(doing: &'static str, work: impl Future<Output = Result<T>>) -> Result<T> {
    let silent = |_| StoreError::Unavailable { doing, fault: "there is no answer".to_owned() };
    tokio::time::timeout(TIMEOUT, work).await.map_err(silent)?
}
