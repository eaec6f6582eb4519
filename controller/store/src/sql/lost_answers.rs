//! Ends the wait for an answer that a PostgreSQL server will never give.
//!
//! A connection can fall silent without being closed, for example in a failover. A writer that waited on it would keep
//! all other writers out for ever. A time limit alone would also end statements that are only slow, and a slow commit
//! could then take effect after the site was read again. So a wait ends only when the server says, on a new connection,
//! that it works on no transaction of that age.

use std::{io, sync::Arc, time::Duration};

use futures_util::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use sqlx::{AnyConnection, AnyPool, Connection as _, Error, any::AnyConnectOptions};
use tokio::time::{sleep, timeout};

/// After this time, the server is asked. It has ended an idle transaction by then, so a delayed commit has no effect.
const OVERDUE: Duration = Duration::from_secs(12);
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// Finds this user's running statements whose transactions are old enough to be overdue.
const SLOW_STATEMENTS: &str = "SELECT 1 FROM pg_stat_activity \
     WHERE datname = current_database() AND usename = session_user AND state = 'active' \
     AND wait_event_type IS DISTINCT FROM 'Client' AND xact_start < now() - INTERVAL '10 seconds'";

/// Waits for the answers on the connections of one pool.
#[derive(Debug)]
pub(crate) struct AnswerWatch {
    /// This is `None` for SQLite, which loses no answers.
    server: Option<Arc<AnyConnectOptions>>,
}

impl AnswerWatch {
    pub(crate) fn of(pool: &AnyPool) -> Self {
        let options = pool.connect_options();
        let is_server = options.database_url.scheme().starts_with("postgres");
        Self { server: is_server.then_some(options) }
    }

    /// Waits for an answer. If that is lost, the error is like that of a broken connection.
    pub(crate) async fn wait<T>(&self, answer: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        let Some(server) = &self.server else { return answer.await };
        tokio::select! {
            biased;
            answer = answer => answer,
            () = until_lost(server) => Err(io::Error::new(io::ErrorKind::TimedOut, "there is no answer").into()),
        }
    }

    /// Waits in the same way for each row of an answer.
    pub(crate) fn wait_for_each<'e, T: Send + 'e>(
        &'e self,
        rows: BoxStream<'e, Result<T, Error>>,
    ) -> BoxStream<'e, Result<T, Error>> {
        if self.server.is_none() {
            return rows;
        }
        let watched = stream::try_unfold(rows, move |mut rows| async move {
            let row = self.wait(rows.try_next()).await?;
            Ok(row.map(|row| (row, rows)))
        });
        watched.boxed()
    }
}

/// Returns when an answer that is awaited from now on has to be lost. A server that cannot be asked may still be working.
async fn until_lost(server: &AnyConnectOptions) {
    sleep(OVERDUE).await;
    loop {
        // The check is in a box, or every statement would carry room for it.
        let is_working = Box::pin(timeout(CHECK_TIMEOUT, has_slow_statement(server))).await;
        if matches!(is_working, Ok(Ok(false))) {
            return;
        }
        sleep(CHECK_INTERVAL).await;
    }
}

async fn has_slow_statement(server: &AnyConnectOptions) -> Result<bool, Error> {
    let mut connection = AnyConnection::connect_with(server).await?;
    let found = sqlx::query(SLOW_STATEMENTS).fetch_optional(&mut connection).await?;
    connection.close().await?;
    Ok(found.is_some())
}
