//! Task `memory`: brings memory and database together. It writes when DPUs last reported, and when API tokens were last
//! used, which calls record only in memory, and compares a sample of hosts.

use std::time::Duration;

use store::Store;
use tracing::warn;

use crate::{metrics::Heartbeat, serve::error::ServeError};

/// Writes the times again and again. A failure is only logged: the next attempt writes them, too.
pub(in crate::serve) async fn run(store: Store, interval: Duration, heartbeat: Heartbeat) -> Result<(), ServeError> {
    loop {
        tokio::time::sleep(interval).await;
        match store.write_report_times().await {
            Ok(_) => heartbeat.beat(),
            Err(error) => warn!(%error, "the times of DPUs' last reports are not written yet"),
        }
        if let Err(error) = store.write_token_uses().await {
            warn!(%error, "the last uses of API tokens are not written yet");
        }
        // What differs is logged and counted where it is found.
        if let Err(error) = store.check_cache().await {
            warn!(%error, "hosts in memory could not be compared with the database");
        }
    }
}
