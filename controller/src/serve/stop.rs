//! The signal that ends the daemon and its tasks.

use std::time::Duration;

use tokio::sync::watch;

/// The signal to stop the daemon. Clones share it.
#[derive(Debug, Clone)]
pub(super) struct Stop(watch::Receiver<bool>);

impl Stop {
    /// The signal, and its sender.
    pub(super) fn new() -> (watch::Sender<bool>, Self) {
        let (sender, receiver) = watch::channel(false);
        (sender, Self(receiver))
    }

    /// The signal for other modules.
    pub(super) fn receiver(&self) -> watch::Receiver<bool> {
        self.0.clone()
    }

    /// Waits for it.
    pub(super) async fn requested(&self) {
        // The sender is gone only when the process ends.
        let _ = self.0.clone().wait_for(|stopped| *stopped).await;
    }

    /// Waits for it, and then until running work has to end.
    pub(super) async fn drained(&self, drain: Duration) {
        self.requested().await;
        tokio::time::sleep(drain).await;
    }
}
