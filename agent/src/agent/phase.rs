//! Gives each DPU its own moment in the period, so that a fleet does not poll in step after a change or an outage. Pure.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use proto::MachineId;
use ring::digest::{SHA256, digest};

/// The moments at which a DPU begins its regular passes.
#[derive(Debug, Clone, Copy)]
pub(super) struct Phase {
    period: Duration,
    /// The passes begin at this many nanoseconds since the epoch, give or take whole periods.
    offset: u64,
}

impl Phase {
    pub(super) fn of(dpu: &MachineId, period: Duration) -> Self {
        let hash = digest(&SHA256, dpu.as_str().as_bytes());
        let offset = hash.as_ref().first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes));
        Self { period, offset }
    }

    /// Returns the wait after a pass that ends at `now`, which is between half a period and a whole one. If the DPU's
    /// moment is nearer than that, two waits lead to the moment after it.
    pub(super) fn wait(&self, now: SystemTime) -> Duration {
        let now = now.duration_since(UNIX_EPOCH).unwrap_or_default();
        let Some(past) = (now.as_nanos() + u128::from(self.offset)).checked_rem(self.period.as_nanos()) else {
            return self.period;
        };
        let left = self.period.saturating_sub(Duration::from_nanos(u64::try_from(past).unwrap_or_default()));
        if left < self.period / 2 { (left + self.period) / 2 } else { left }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PERIOD: Duration = Duration::from_secs(30);
    const PASS: Duration = Duration::from_millis(800);

    /// Returns when a DPU begins its next passes, after one that has begun this long after the epoch.
    fn passes(host: usize, first: Duration) -> [Duration; 5] {
        let phase = Phase::of(&testbed::dpu_id(host, 0), PERIOD);
        let mut begins = first;
        [(); 5].map(|()| {
            let wait = phase.wait(UNIX_EPOCH + begins + PASS);
            assert!((PERIOD / 2..=PERIOD).contains(&wait), "{wait:?}");
            begins += PASS + wait;
            begins
        })
    }

    #[test]
    fn a_dpu_returns_to_its_own_moment_whenever_it_was_notified() {
        let moment = |first| passes(1, Duration::from_secs(first))[3].as_nanos() % PERIOD.as_nanos();
        for first in 1..60 {
            assert_eq!(moment(first), moment(0), "{first}");
        }
        let [.., fourth, fifth] = passes(1, Duration::ZERO);
        assert_eq!(fifth - fourth, PERIOD);
    }

    #[test]
    fn dpus_that_were_notified_together_spread_over_the_period() {
        let mut polls_by_second = [0; 30];
        for host in 1..=3_000 {
            let second = passes(host, Duration::ZERO)[3].as_secs() % 30;
            polls_by_second[usize::try_from(second).unwrap()] += 1;
        }
        assert!(polls_by_second.iter().all(|polls| (60..140).contains(polls)), "{polls_by_second:?}");
    }
}
