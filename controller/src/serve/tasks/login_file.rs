//! Task `logins`: rewrites the login file if it is removed or changed, while its passwords are still in memory.

use std::time::Duration;

use store::Store;
use tracing::error;

use crate::{metrics::Heartbeat, serve::error::ServeError};

const INTERVAL: Duration = Duration::from_secs(1);
/// Attempts after which a failure is logged again.
const REPEAT: u64 = 60;

/// It has no heartbeat while the file cannot be rewritten.
pub(in crate::serve) async fn run(store: Store, heartbeat: Heartbeat) -> Result<(), ServeError> {
    let mut failures = 0_u64;
    loop {
        let store = store.clone();
        let repaired =
            tokio::task::spawn_blocking(move || store.repair_login_file().map_err(|error| error.to_string()));
        match repaired.await.unwrap_or_else(|error| Err(error.to_string())) {
            Ok(()) => {
                failures = 0;
                heartbeat.beat();
            }
            Err(fault) => {
                if failures.is_multiple_of(REPEAT) {
                    error!(fault, "the login file cannot be rewritten: changed passwords may be only in this process");
                }
                failures += 1;
            }
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// The last chance, while the controller still has the leader lock.
pub(in crate::serve) fn before_stop(store: &Store) {
    if let Err(fault) = store.repair_login_file() {
        error!(%fault, "the login file cannot be rewritten: changed passwords may be lost");
    }
}
