//! Task `checkpoint`: copies SQLite's log to the database's file while writers go on.

use std::time::Duration;

use tracing::debug;

use super::super::ServeError;
use crate::{metrics::Heartbeat, store::Store};

const PAUSE: Duration = Duration::from_millis(100);
/// Commits that are copied together at least, as most of them change the same pages.
const COMMITS: u64 = 16;

/// A failure loses nothing, and the task `database` reports its cause.
pub(in crate::serve) async fn run(store: Store, heartbeat: Heartbeat) -> Result<(), ServeError> {
    let mut copied = 0;
    loop {
        tokio::time::sleep(PAUSE).await;
        let commits = store.load().commits();
        if commits >= copied + COMMITS {
            copied = commits;
            if let Err(error) = store.checkpoint().await {
                debug!(%error, "the database's log is not copied yet");
            }
        }
        heartbeat.beat();
    }
}
