//! Driver `discovery`.

use std::time::Duration;

use super::Explorer;
use crate::driver::{Needs, PassError, Schedule, StaticDriver};

/// The interval doubles from the first to the last while nothing is new, because each pass reads the waiting BMCs again.
const FIRST_INTERVAL: Duration = Duration::from_secs(5);
const LAST_INTERVAL: Duration = Duration::from_secs(120);
/// Thousands of BMCs that do not answer take long.
const TIME_LIMIT: Duration = Duration::from_secs(4 * 3600);

/// Looks for expected hosts at their listed addresses and at those of the management DHCP's leases.
pub(crate) struct DiscoveryDriver {
    explorer: Explorer,
    /// Since the last news.
    passes: u32,
}

impl DiscoveryDriver {
    pub(crate) fn new(explorer: Explorer) -> Self {
        Self { explorer, passes: 0 }
    }
}

impl StaticDriver for DiscoveryDriver {
    fn name(&self) -> &'static str {
        "discovery"
    }

    fn schedule(&self) -> Schedule {
        let interval = types::doubled_pause(FIRST_INTERVAL, self.passes.saturating_sub(1), LAST_INTERVAL);
        Schedule::every(interval).with_needs(Needs::Lead).with_time_limit(TIME_LIMIT)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        self.passes = self.passes.saturating_add(1);
        self.explorer.discover_listed().await.map(drop).map_err(PassError::other)
    }

    async fn woken(&mut self) {
        self.explorer.wait(Duration::MAX).await;
        self.passes = 0;
    }
}
