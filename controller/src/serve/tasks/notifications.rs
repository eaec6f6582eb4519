//! Task `notifications`: drives the notifier, and ends DPUs' streams when the daemon stops or loses the lead.

use std::time::{Duration, Instant};

use store::LeaderLease;

use crate::{api::forge::Notifier, metrics::Heartbeat, serve::error::ServeError};

/// Time between two turns. The commits within it make one notification.
const TURN: Duration = Duration::from_millis(50);

/// Turns between two checks of certificates, a second.
const TURNS_PER_CHECK: usize = 20;

/// Closes the streams when the task is dropped: a shutdown would wait for them.
pub(in crate::serve) struct ClosedOnDrop(pub(in crate::serve) Notifier);

impl Drop for ClosedOnDrop {
    fn drop(&mut self) {
        self.0.close();
    }
}

pub(in crate::serve) async fn run(
    notifier: ClosedOnDrop,
    lead: LeaderLease,
    heartbeat: Heartbeat,
) -> Result<(), ServeError> {
    let (notifier, mut last) = (&notifier.0, Instant::now());
    loop {
        for _ in 0..TURNS_PER_CHECK {
            let previous = std::mem::replace(&mut last, Instant::now());
            if lead.is_held() {
                notifier.turn(last.duration_since(previous));
            } else {
                notifier.step_down();
            }
            tokio::time::sleep(TURN).await;
        }
        notifier.check_certificates();
        heartbeat.beat();
    }
}
