//! How long a failed action waits before its next try. Pure: the same failure always gives the same delay, so that a
//! host's reason can name the time of the next try.

use std::{
    hash::{DefaultHasher, Hash, Hasher},
    time::Duration,
};

/// Longest time between two tries.
const MAX_DELAY: Duration = Duration::from_secs(300);

/// Exponential backoff: the delay doubles with each failure in a row, up to five minutes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Backoff {
    first: Duration,
}

impl Backoff {
    /// With this delay after the first failure.
    pub(super) const fn from_secs(first: u64) -> Self {
        Self { first: Duration::from_secs(first) }
    }

    /// Delay after the last of `failures` in a row. `seed` takes off up to a quarter as jitter, so that hosts that
    /// failed together are not tried again together.
    pub(super) fn rest(self, failures: u32, seed: impl Hash) -> Duration {
        let rest = types::doubled_pause(self.first, failures.saturating_sub(1), MAX_DELAY);
        let mut hasher = DefaultHasher::new();
        seed.hash(&mut hasher);
        let part = u32::try_from(hasher.finish() % 256).unwrap_or_default();
        rest - rest * part / 1024
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rests_grow_to_five_minutes_and_differ_by_host() {
        let backoff = Backoff::from_secs(2);
        for (failures, longest) in [(1, 2), (2, 4), (5, 32), (8, 256), (9, 300), (40, 300), (u32::MAX, 300)] {
            for host in 0..50 {
                let rest = backoff.rest(failures, host).as_secs_f64();
                assert!(rest <= f64::from(longest) && rest > 0.74 * f64::from(longest), "{failures}: {rest} s");
            }
        }
        let rests = std::collections::BTreeSet::from_iter((0..50).map(|host| backoff.rest(9, host)));
        assert!(rests.len() > 30, "{rests:?}");
        assert_eq!(backoff.rest(3, "host-1"), backoff.rest(3, "host-1"));
    }
}
