//! Simulated time. Only the simulation moves it, so a seed gives the same times on every machine.

use std::time::Duration;

use types::Timestamp;

/// When every simulation begins: 2030-01-01.
const START: Duration = Duration::from_secs(1_893_456_000);

/// Both clocks of the site.
#[derive(Debug)]
pub(crate) struct Clock {
    wall: Duration,
    elapsed: Duration,
    jumps: u64,
    /// The elapsed time at the last jump.
    jumped_at: Option<Duration>,
}

impl Clock {
    pub(crate) fn start() -> Self {
        let clock = Self { wall: START, elapsed: Duration::ZERO, jumps: 0, jumped_at: None };
        clock.set();
        clock
    }

    fn set(&self) {
        types::simulate(self.wall, self.elapsed);
    }

    /// Time since the start, whatever the wall clock shows.
    pub(crate) fn elapsed(&self) -> Duration {
        self.elapsed
    }

    pub(crate) fn pass(&mut self, time: Duration) {
        self.wall += time;
        self.elapsed += time;
        self.set();
    }

    /// How often the wall clock was set.
    pub(crate) fn jumps(&self) -> u64 {
        self.jumps
    }

    pub(crate) fn has_jumped_within(&self, time: Duration) -> bool {
        self.jumped_at.is_some_and(|at| self.elapsed() < at + time)
    }

    /// Somebody sets the controller's wall clock.
    pub(crate) fn jump(&mut self, seconds: i64) {
        self.jumps += 1;
        self.jumped_at = Some(self.elapsed());
        let by = Duration::from_secs(seconds.unsigned_abs());
        self.wall = if seconds < 0 { self.wall.saturating_sub(by) } else { self.wall + by };
        self.set();
    }
}

/// Now, for people.
pub(crate) fn now() -> Timestamp {
    Timestamp::now()
}
