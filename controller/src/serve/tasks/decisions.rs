//! Task `decisions`: writes the decisions that were recorded for replays.

use std::{sync::Arc, time::Duration};

use app::DecisionLog;
use store::LeaderLease;

use crate::{metrics::Heartbeat, serve::error::ServeError};

/// A crash loses the records of this time.
const INTERVAL: Duration = Duration::from_secs(5);

pub(in crate::serve) async fn run(
    log: Arc<DecisionLog>,
    lead: LeaderLease,
    heartbeat: Heartbeat,
) -> Result<(), ServeError> {
    loop {
        tokio::time::sleep(INTERVAL).await;
        // In a task of its own, which a shutdown does not cut off between taking the records and writing them.
        let log = Arc::clone(&log);
        if lead.is_held() && tokio::spawn(async move { log.flush().await }).await.unwrap_or_default() {
            heartbeat.beat();
        }
    }
}
