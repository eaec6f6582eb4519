//! Settings of the notifications that make DPUs poll at once.

use std::{num::NonZeroUsize, thread::available_parallelism};

use serde::Deserialize;

/// One core serves the polls and stores the reports of so many notified DPUs in a second, beside its other work.
const PER_CORE: u32 = 250;
const MIN_CORES: u32 = 2;
/// Further cores would not help, because all reports wait for the database's one writer.
const MAX_CORES: u32 = 8;

/// Notifications that make DPUs fetch a changed configuration at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Notifications {
    /// How many DPUs are notified in a second at most. The default is 250 for each core, from 500 to 2,000. Quarantines
    /// and deletions are not limited. 0 turns all notifications off, and DPUs get changes with their next poll.
    pub per_second: u32,
}

impl Notifications {
    fn for_cores(cores: usize) -> Self {
        let cores = u32::try_from(cores).unwrap_or(MAX_CORES);
        Self { per_second: PER_CORE * cores.clamp(MIN_CORES, MAX_CORES) }
    }
}

impl Default for Notifications {
    fn default() -> Self {
        Self::for_cores(available_parallelism().map_or(1, NonZeroUsize::get))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_rate_follows_the_cores_within_its_limits() {
        let rates = [1, 2, 4, 8, 64].map(|cores| Notifications::for_cores(cores).per_second);
        assert_eq!(rates, [500, 500, 1_000, 2_000, 2_000]);
    }
}
