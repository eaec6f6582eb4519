//! Task `database`: reports to the health service whether the database can be written, and ends with an error if its
//! file was removed or replaced.

use std::time::Duration;

use store::Store;
use tonic_health::server::HealthReporter;
use tracing::{error, info};

use crate::{
    metrics::Heartbeat,
    serve::{error::ServeError, health::set_serving},
};

const INTERVAL: Duration = Duration::from_secs(1);

/// All services are SERVING while the database can be written.
///
/// # Errors
/// [`StoreError::Gone`](store::StoreError::Gone), which needs a restart.
pub(in crate::serve) async fn run(
    store: Store,
    health: HealthReporter,
    heartbeat: Heartbeat,
) -> Result<(), ServeError> {
    let mut serving = true;
    loop {
        tokio::time::sleep(INTERVAL).await;
        let writable = store.can_be_written().await?;
        heartbeat.beat();
        if writable == std::mem::replace(&mut serving, writable) {
            continue;
        }
        if writable {
            info!("the database can be written again");
        } else {
            error!("the database cannot be written: the health service reports NOT_SERVING until it can");
        }
        set_serving(&health, writable).await;
    }
}
