//! Task `canary`: watches the hosts that try new rules, and promotes or reverts these.

use std::{sync::Arc, time::Duration};

use tracing::warn;

use super::super::ServeError;
use crate::{RulePacks, metrics::Heartbeat, store::Lead};

const INTERVAL: Duration = Duration::from_secs(2);

/// Looks again and again. A failure is only logged: the canary goes on, and the next look tries again.
pub(in crate::serve) async fn run(packs: Arc<RulePacks>, lead: Lead, heartbeat: Heartbeat) -> Result<(), ServeError> {
    loop {
        tokio::time::sleep(INTERVAL).await;
        // Hosts are not moved meanwhile, which says nothing about the rules.
        if !lead.is_held() {
            continue;
        }
        match packs.watch_canary().await {
            Ok(()) => heartbeat.beat(),
            Err(error) => warn!(%error, "the canary could not be watched or ended"),
        }
    }
}
