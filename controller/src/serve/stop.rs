//! The signal that ends the daemon and its tasks.

use std::time::Duration;

use tokio::sync::watch;

/// The signal to stop the daemon. Clones share it.
#[derive(Debug, Clone)]
pub(super) struct Stop(watch::Receiver<bool>);

/// Sends the signal of one term when it is dropped.
pub(super) struct StopGuard(watch::Sender<bool>);

impl Drop for StopGuard {
    fn drop(&mut self) {
        self.0.send_replace(true);
    }
}

impl Stop {
    /// The signal, and its sender.
    pub(super) fn new() -> (watch::Sender<bool>, Self) {
        let (sender, receiver) = watch::channel(false);
        (sender, Self(receiver))
    }

    /// Returns a signal that comes with this one, or earlier if its guard is dropped.
    pub(super) fn for_term(&self) -> (StopGuard, Self) {
        let (sender, of_term) = Self::new();
        let guard = StopGuard(sender.clone());
        let of_daemon = self.clone();
        let awaited = of_term.clone();
        tokio::spawn(async move {
            tokio::select! {
                () = of_daemon.requested() => {}
                () = awaited.requested() => {}
            }
            sender.send_replace(true);
        });
        (guard, of_term)
    }

    pub(super) fn is_requested(&self) -> bool {
        *self.0.borrow()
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
