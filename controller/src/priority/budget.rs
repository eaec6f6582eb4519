//! The CPU time that one tenant may use. A call's cost is known only afterwards, so it is a debt that time pays off. Pure.

use std::{
    num::NonZeroU32,
    time::{Duration, Instant},
};

/// The CPU time of this long may be used at once.
const BURST: Duration = Duration::from_secs(20);

/// A tenant with a longer debt is a heavy user.
const HEAVY_DEBT: Duration = Duration::from_secs(2);

const MILLIS_PER_SECOND: u32 = 1_000;

#[derive(Debug)]
pub(super) struct Budget {
    millis_per_second: NonZeroU32,
    paid_off_at: Instant,
}

impl Budget {
    pub(super) fn new(millis_per_second: NonZeroU32, now: Instant) -> Self {
        Self { millis_per_second, paid_off_at: now }
    }

    pub(super) fn charge(&mut self, cpu_time: Duration, now: Instant) {
        self.paid_off_at = self.paid_off_at.max(now) + cpu_time * MILLIS_PER_SECOND / self.millis_per_second.get();
    }

    /// Returns how long the tenant's next call has to wait, if at all.
    pub(super) fn wait(&self, now: Instant) -> Option<Duration> {
        self.debt(now).checked_sub(BURST).filter(|wait| !wait.is_zero())
    }

    pub(super) fn is_heavy(&self, now: Instant) -> bool {
        self.debt(now) > HEAVY_DEBT
    }

    fn debt(&self, now: Instant) -> Duration {
        self.paid_off_at.saturating_duration_since(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_tenant_has_a_burst_and_then_waits_until_the_excess_is_paid_off() {
        let start = Instant::now();
        let mut budget = Budget::new(NonZeroU32::new(100).unwrap(), start);
        // An idle hour saves nothing up.
        let now = start + 3_600 * SECOND;
        assert!(!budget.is_heavy(now));
        budget.charge(2 * SECOND, now);
        assert!(budget.is_heavy(now));
        assert_eq!(budget.wait(now), None);
        budget.charge(SECOND / 2, now);
        assert_eq!(budget.wait(now), Some(5 * SECOND));
        assert_eq!(budget.wait(now + 5 * SECOND), None);
        assert!(!budget.is_heavy(now + 25 * SECOND));
    }
}
