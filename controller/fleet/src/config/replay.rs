//! The table `[replay]` of the configuration.

use std::time::Duration;

use serde::Deserialize;

/// How many decisions are kept for `sitectl rules replay`. If a limit is 0, none is recorded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ReplayLimits {
    /// Age up to which decisions are kept.
    pub days: u16,
    /// Size that they may have in the database; beyond it, the oldest are deleted.
    pub megabytes: u32,
}

impl Default for ReplayLimits {
    fn default() -> Self {
        Self { days: 7, megabytes: 256 }
    }
}

impl ReplayLimits {
    /// How long decisions are kept.
    pub fn age(self) -> Duration {
        Duration::from_secs(u64::from(self.days) * 86_400)
    }

    /// How much room they may take.
    pub fn bytes(self) -> i64 {
        i64::from(self.megabytes) << 20
    }
}
