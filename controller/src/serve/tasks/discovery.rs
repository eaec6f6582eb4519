//! Task `discovery`: looks for expected hosts at their listed addresses and at those of the management DHCP's leases.

use std::time::Duration;

use app::explore::Explorer;
use store::LeaderLease;
use tracing::warn;

use crate::{metrics::Heartbeat, serve::error::ServeError};

/// The pause doubles from the first to the last while nothing is new, because each run reads the waiting BMCs again.
const FIRST_PAUSE: Duration = Duration::from_secs(5);
const LAST_PAUSE: Duration = Duration::from_secs(120);

/// A failure is only logged: the next run goes on.
pub(in crate::serve) async fn run(
    explorer: Explorer,
    lead: LeaderLease,
    heartbeat: Heartbeat,
) -> Result<(), ServeError> {
    let mut pause = FIRST_PAUSE;
    loop {
        if lead.is_held() {
            match explorer.discover_listed().await {
                Ok(_) => heartbeat.beat(),
                Err(error) => warn!(%error, "expected hosts cannot be looked for"),
            }
        }
        pause = if explorer.wait(pause).await { FIRST_PAUSE } else { (pause * 2).min(LAST_PAUSE) };
    }
}
