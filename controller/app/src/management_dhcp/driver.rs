//! Driver `management_dhcp`.

use std::time::Duration;

use async_trait::async_trait;

use super::manager::DhcpManager;
use crate::driver::{Driver, Needs, PassError, Schedule};

#[async_trait]
impl Driver for DhcpManager {
    fn name(&self) -> &'static str {
        "management_dhcp"
    }

    fn schedule(&self) -> Schedule {
        // A Kea that has restarted serves nobody until the next poll.
        Schedule::every(self.poll_interval()).with_backoff(Duration::ZERO).with_needs(Needs::Lead)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        self.poll().await;
        self.fault().map_or(Ok(()), |fault| Err(PassError::other(fault)))
    }
}
