//! Driver `rollout`.

use std::time::Duration;

use async_trait::async_trait;

use super::driver::{Driver, Needs, PassError, Schedule};
use crate::rollout::Rollouts;

/// Watches the DPUs that a rollout has reached, and takes it on or back.
#[async_trait]
impl Driver for Rollouts {
    fn name(&self) -> &'static str {
        "rollout"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_secs(1)).with_needs(Needs::Changes)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        Ok(self.advance().await?)
    }
}
