//! Task `renewals`: gives instances their new versions, where a change of networks has touched too many to do it at once.

use std::time::Duration;

use store::{DirtyHosts, Store};
use tracing::warn;

use crate::{metrics::Heartbeat, serve::error::ServeError};

/// Each version costs a decision, and reports of its DPUs. Without a pause, these would take the time of all other calls.
const PAUSE: Duration = Duration::from_millis(200);
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(5);

/// A failure is only logged: the next turn goes on.
pub(in crate::serve) async fn run(store: Store, dirty: DirtyHosts, heartbeat: Heartbeat) -> Result<(), ServeError> {
    loop {
        if store.takes_changes() {
            match store.renew_next_slice(&dirty).await {
                Ok(()) => heartbeat.beat(),
                Err(error) => {
                    warn!(%error, "some instances do not have their new versions yet");
                    tokio::time::sleep(PAUSE_AFTER_FAILURE).await;
                }
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
}
