//! Starts background tasks by name, and notices when one fails.

use tokio::task::JoinSet;
use tracing::error;

use super::stop::Stop;
use crate::{
    metrics::{Heartbeat, TaskRuns},
    serve::error::ServeError,
};

/// The registry of tasks. Dropping it aborts them.
pub(in crate::serve) struct Tasks {
    running: JoinSet<(&'static str, Result<(), ServeError>)>,
    runs: TaskRuns,
    stop: Stop,
}

impl Tasks {
    pub(in crate::serve) fn new(runs: TaskRuns, stop: Stop) -> Self {
        Self { running: JoinSet::new(), runs, stop }
    }

    /// Starts a task that runs until the daemon stops. An error of the task ends the daemon.
    pub(in crate::serve) fn start<F>(&mut self, name: &'static str, task: impl FnOnce(Heartbeat) -> F)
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
    pub(in crate::serve) async fn failed(&mut self) -> Result<(), ServeError> {
        loop {
            tokio::select! {
                // The signal also ends the tasks, which is no fault then.
                biased;
                () = self.stop.requested() => return Ok(()),
                Some(ended) = self.running.join_next() => match ended {
                    Ok((_, Err(fault))) => return Err(fault),
                    // It has seen the signal first.
                    Ok((_, Ok(()))) if self.stop.is_requested() => return Ok(()),
                    Ok((task, Ok(()))) => error!(task, "a background task ended before the daemon"),
                    Err(error) => error!(%error, "a background task panicked"),
                },
            }
        }
    }
}
