//! Background tasks, one file each. [`super::serve`] starts them by name; metrics show when each last ran.

pub(super) mod canary;
pub(super) mod checkpoint;
pub(super) mod database_health;
pub(super) mod decisions;
pub(super) mod firmware_reload;
pub(super) mod host_work;
pub(super) mod login_file;
pub(super) mod memory;
pub(super) mod metrics_page;
pub(super) mod renewals;
pub(super) mod rules_reload;
pub(super) mod tls_reload;

use std::{future::Future, time::Duration};

use tokio::{sync::watch, task::JoinSet};
use tracing::error;

use super::ServeError;
use crate::metrics::{Heartbeat, TaskRuns};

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
    pub(in crate::serve) fn receiver(&self) -> watch::Receiver<bool> {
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

/// The registry of tasks. Dropping it aborts them.
pub(super) struct Tasks {
    running: JoinSet<(&'static str, Result<(), ServeError>)>,
    runs: TaskRuns,
    stop: Stop,
}

impl Tasks {
    pub(super) fn new(runs: TaskRuns, stop: Stop) -> Self {
        Self { running: JoinSet::new(), runs, stop }
    }

    /// Starts a task that runs until the daemon stops. An error of the task ends the daemon.
    pub(super) fn start<F>(&mut self, name: &'static str, task: impl FnOnce(Heartbeat) -> F)
    where
        F: Future<Output = Result<(), ServeError>> + Send + 'static,
    {
        let (stop, work) = (self.stop.clone(), task(self.runs.heartbeat(name)));
        self.running.spawn(async move {
            tokio::select! {
                () = stop.requested() => (name, Ok(())),
                ended = work => (name, ended),
            }
        });
    }

    /// Waits for the signal to stop, or for the first error of a task.
    pub(super) async fn failed(&mut self) -> Result<(), ServeError> {
        loop {
            tokio::select! {
                // The signal also ends the tasks, which is no fault then.
                biased;
                () = self.stop.requested() => return Ok(()),
                Some(ended) = self.running.join_next() => match ended {
                    Ok((_, Err(fault))) => return Err(fault),
                    // It has seen the signal first.
                    Ok((_, Ok(()))) if *self.stop.0.borrow() => return Ok(()),
                    Ok((task, Ok(()))) => error!(task, "a background task ended before the daemon"),
                    Err(error) => error!(%error, "a background task panicked"),
                },
            }
        }
    }
}
