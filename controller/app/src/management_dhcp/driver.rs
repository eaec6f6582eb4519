//! Driver `management_dhcp`.

use std::time::Duration;

use super::manager::DhcpManager;
use crate::driver::{Needs, PassError, Schedule, StaticDriver};

impl StaticDriver for DhcpManager {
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
