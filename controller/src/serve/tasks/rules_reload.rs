//! Task `rules`: reloads the rules directory on SIGHUP.

use std::{sync::Arc, time::Duration};

use app::RulePacks;
use tokio::{
    signal::unix::{Signal, SignalKind, signal},
    time::{Instant, timeout},
};
use tracing::{error, info, warn};

use crate::{metrics::Heartbeat, serve::error::ServeError};

/// Several signals in quick succession count as one: rules are reloaded once there was none for this long.
const QUIET: Duration = Duration::from_millis(200);
/// Longest wait for that.
const MAX_WAIT: Duration = Duration::from_secs(2);

/// Waits for SIGHUP forever. If the handler cannot be installed, the controller continues without it.
pub(in crate::serve) async fn run(packs: Arc<RulePacks>, heartbeat: Heartbeat) -> Result<(), ServeError> {
    let mut sighups = match signal(SignalKind::hangup()) {
        Ok(sighups) => sighups,
        Err(error) => {
            error!(%error, "cannot wait for SIGHUP: rules are reloaded by `sitectl rules apply` only");
            return std::future::pending().await;
        }
    };
    while sighups.recv().await.is_some() {
        quiet(&mut sighups).await;
        heartbeat.beat();
        match packs.reload().await {
            Ok(verdict) if verdict.applied => info!(hash = verdict.hash, "rules were reloaded"),
            Ok(verdict) => {
                let faults = verdict.faults.join("\n\n");
                warn!(refusal = verdict.refusal.unwrap_or_default(), "the rules were not changed\n{faults}");
            }
            Err(error) => error!(%error, "rules were not reloaded"),
        }
    }
    Ok(())
}

async fn quiet(sighups: &mut Signal) {
    let latest = Instant::now() + MAX_WAIT;
    while timeout(QUIET, sighups.recv()).await.is_ok() && Instant::now() < latest {}
}
