//! Limits the passes that begin before their time. Pure.

use std::time::Duration;

/// The idle time that an early pass uses up.
const COST: Duration = Duration::from_secs(1);

/// How many early passes can follow each other without a pause.
const BURST: u32 = 5;

/// Idle time earns early passes, so a flood of notifications leaves a second between two passes.
#[derive(Debug)]
pub(super) struct Pacing {
    credit: Duration,
    /// Idle time since the host last caused an early pass.
    since_host: Duration,
}

impl Pacing {
    pub(super) fn new() -> Self {
        Self { credit: COST * BURST, since_host: Duration::MAX }
    }

    /// How long after the end of a pass an early one may begin.
    pub(super) fn pause(&self) -> Duration {
        COST.saturating_sub(self.credit)
    }

    /// Whether the host's call, `idle` after the end of a pass, causes an early one. Only one in a period does, so that
    /// a tenant cannot keep the DPU or the controller busy.
    pub(super) fn admit_host(&mut self, idle: Duration, period: Duration) -> bool {
        let admitted = self.since_host.saturating_add(idle) >= period;
        if admitted {
            self.since_host = Duration::ZERO;
        }
        admitted
    }

    /// Records the idle time before a pass.
    pub(super) fn waited(&mut self, idle: Duration, early: bool) {
        let cost = if early { COST } else { Duration::ZERO };
        self.credit = self.credit.saturating_add(idle).min(COST * BURST).saturating_sub(cost);
        self.since_host = self.since_host.saturating_add(idle);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PERIOD: Duration = Duration::from_secs(30);

    fn flood(pacing: &mut Pacing) -> [u64; 8] {
        [(); 8].map(|()| {
            let pause = pacing.pause();
            pacing.waited(pause, true);
            pause.as_secs()
        })
    }

    #[test]
    fn a_flood_of_notifications_leaves_a_second_between_passes() {
        let mut pacing = Pacing::new();
        assert_eq!(flood(&mut pacing), [0, 0, 0, 0, 0, 1, 1, 1]);
        pacing.waited(100 * PERIOD, false);
        assert_eq!(flood(&mut pacing), [0, 0, 0, 0, 0, 1, 1, 1]);
    }

    #[test]
    fn a_host_causes_one_early_pass_in_a_period() {
        let mut pacing = Pacing::new();
        assert!(pacing.admit_host(Duration::ZERO, PERIOD));
        pacing.waited(Duration::ZERO, true);
        assert!(!pacing.admit_host(PERIOD / 2, PERIOD));
        pacing.waited(PERIOD, false);
        assert!(pacing.admit_host(Duration::ZERO, PERIOD));
    }
}
