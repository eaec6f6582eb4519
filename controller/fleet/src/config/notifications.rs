//! Settings of the notifications that make DPUs poll at once.

use serde::Deserialize;

/// Notifications that make DPUs fetch a changed configuration at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Notifications {
    /// How many DPUs are notified in a second at most. Quarantines and deletions are not limited. 0 turns all
    /// notifications off, and DPUs get changes with their next poll.
    pub per_second: u32,
}

impl Default for Notifications {
    fn default() -> Self {
        Self { per_second: 2_000 }
    }
}
