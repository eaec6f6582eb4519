//! Task `checkpoint`: copies SQLite's log to the database's file while writers go on.

use std::time::Duration;

use store::Store;
use tracing::debug;

use crate::{metrics::Heartbeat, serve::error::ServeError};

const INTERVAL: Duration = Duration::from_millis(100);
/// With so many commits within an interval, the log grows fast.
const BUSY: u64 = 4;
/// Otherwise so many are copied together, as most of them change the same pages.
const COMMITS: u64 = 256;

/// A failure loses nothing, and the task `database` reports its cause.
pub(in crate::serve) async fn run(store: Store, heartbeat: Heartbeat) -> Result<(), ServeError> {
    let mut copied = 0;
    loop {
        let before = store.load().commits();
        tokio::time::sleep(INTERVAL).await;
        let commits = store.load().commits();
        if commits >= before + BUSY || commits >= copied + COMMITS {
            copied = commits;
            if let Err(error) = store.checkpoint().await {
                debug!(%error, "the database's log is not copied yet");
            }
        }
        heartbeat.beat();
    }
}
