//! Driver `decisions`.

use std::{sync::Arc, time::Duration};

use super::decision_log::DecisionLog;
use crate::driver::{Needs, PassError, Schedule, StaticDriver};

/// Writes the decisions that were recorded for replays.
pub(crate) struct DecisionWriter(pub(crate) Arc<DecisionLog>);

impl StaticDriver for DecisionWriter {
    fn name(&self) -> &'static str {
        "decisions"
    }

    fn schedule(&self) -> Schedule {
        // A crash loses the records of this time.
        Schedule::every(Duration::from_secs(5)).with_needs(Needs::Lead)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        // In a task of its own, which a shutdown does not cut off between taking the records and writing them.
        let log = Arc::clone(&self.0);
        let is_written = tokio::spawn(async move { log.flush().await }).await.map_err(PassError::other)?;
        is_written.then_some(()).ok_or_else(|| PassError::other("decisions cannot be written to the database"))
    }
}
