//! The driver `rollout` takes an open rollout one step on each second.

use std::time::Duration;

use super::rollouts::Rollouts;
use crate::driver::{Needs, PassError, Schedule, StaticDriver};

/// Watches the DPUs that a rollout has reached, and takes it on or back.
impl StaticDriver for Rollouts {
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
