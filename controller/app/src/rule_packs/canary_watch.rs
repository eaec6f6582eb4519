//! Driver `canary`.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use types::steady_now;

use super::handle::RulePacks;
use crate::driver::{Needs, PassError, Schedule, StaticDriver};

/// A longer time without a look was an outage, or this process was paused.
const MAX_GAP: Duration = Duration::from_secs(10);

/// Watches the hosts that try new rules, and promotes or reverts these.
pub struct CanaryWatch {
    packs: Arc<RulePacks>,
    looked: Instant,
}

impl CanaryWatch {
    /// Watches from now on.
    #[must_use]
    pub fn new(packs: Arc<RulePacks>) -> Self {
        Self { packs, looked: steady_now() }
    }
}

impl StaticDriver for CanaryWatch {
    fn name(&self) -> &'static str {
        "canary"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_secs(2)).with_needs(Needs::Changes)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let gap = steady_now() - std::mem::replace(&mut self.looked, steady_now());
        if gap > MAX_GAP {
            self.packs.extend_canary(gap);
        }
        let watched = self.packs.watch_canary().await;
        self.looked = steady_now();
        Ok(watched?)
    }
}
