//! Task `canary`: watches the hosts that try new rules, and promotes or reverts these.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use app::RulePacks;
use store::Store;
use tracing::warn;

use crate::{metrics::Heartbeat, serve::error::ServeError};

const INTERVAL: Duration = Duration::from_secs(2);

/// A longer time without a look was an outage, or this process was paused.
const MAX_GAP: Duration = Duration::from_secs(10);

/// Looks again and again. A failure is only logged: the canary goes on, and the next look tries again.
pub(in crate::serve) async fn run(packs: Arc<RulePacks>, store: Store, heartbeat: Heartbeat) -> Result<(), ServeError> {
    let mut looked = Instant::now();
    loop {
        tokio::time::sleep(INTERVAL).await;
        if !store.takes_changes() {
            continue;
        }
        if looked.elapsed() > MAX_GAP {
            packs.extend_canary(looked.elapsed());
        }
        match packs.watch_canary().await {
            Ok(()) => heartbeat.beat(),
            Err(error) => warn!(%error, "the canary could not be watched or ended"),
        }
        looked = Instant::now();
    }
}
