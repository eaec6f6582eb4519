//! The driver `rollout` takes an open rollout one step on each second.

use std::time::Duration;

use async_trait::async_trait;

use super::rollouts::Rollouts;
use crate::driver::{Driver, Needs, PassError, Schedule};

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
