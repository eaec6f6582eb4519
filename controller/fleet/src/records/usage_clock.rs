//! The clock by which usage is counted. It is the wall clock without its steps.
//!
//! The times of usage are stored by this clock, so that their differences are real durations. They are shown by the wall
//! clock as it was then. While the controller runs, a step shows as a difference from the monotonic clock.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use types::Timestamp;

/// A smaller difference between the clocks, in microseconds, is not a step.
const TOLERANCE: i64 = 2_000_000;

/// So many steps are remembered. Older ones only count in the sum.
const MAX_STEPS: usize = 256;

/// The sum of the wall clock's steps in microseconds, which is how far it is ahead of the usage clock.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Skew(i64);

impl Skew {
    /// Returns true if both clocks show the same.
    #[must_use]
    pub fn is_zero(self) -> bool {
        self.0 == 0
    }

    /// Returns it in whole seconds.
    #[must_use]
    pub fn seconds(self) -> i64 {
        self.0 / 1_000_000
    }

    fn distance(self, other: Self) -> i64 {
        self.0.saturating_sub(other.0).saturating_abs()
    }

    /// Converts a time of the wall clock to one of the usage clock.
    #[must_use]
    pub fn to_usage(self, wall: Timestamp) -> Timestamp {
        Timestamp::from_micros(wall.micros().saturating_add_signed(self.0.saturating_neg()))
    }

    /// Converts a time of the usage clock to one of the wall clock.
    #[must_use]
    pub fn to_wall(self, usage: Timestamp) -> Timestamp {
        Timestamp::from_micros(usage.micros().saturating_add_signed(self.0))
    }
}

/// From this time of the usage clock on, the wall clock has had this skew.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct ClockStep {
    at: Timestamp,
    skew: Skew,
}

/// The wall clock at one moment, with its steps so far. The last reading is stored, and the next controller goes on from it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockReading {
    wall: Timestamp,
    steps: Vec<ClockStep>,
}

impl ClockReading {
    /// Returns the present skew.
    #[must_use]
    pub fn skew(&self) -> Skew {
        self.steps.last().map(|step| step.skew).unwrap_or_default()
    }

    /// Returns what the wall clock showed at a time of the usage clock.
    #[must_use]
    pub fn wall_at(&self, usage: Timestamp) -> Timestamp {
        self.steps.iter().rfind(|step| step.at <= usage).map_or(usage, |step| step.skew.to_wall(usage))
    }

    /// Returns when the wall clock last passed a time, by the usage clock. So a step does not move the ends of a past
    /// period, and periods that follow each other count each second once.
    #[must_use]
    pub fn usage_at(&self, wall: Timestamp) -> Timestamp {
        let mut next_step = Timestamp::from_micros(u64::MAX);
        for step in self.steps.iter().rev() {
            if step.skew.to_wall(step.at) <= wall {
                return step.skew.to_usage(wall).min(next_step);
            }
            next_step = step.at;
        }
        wall.min(next_step)
    }

    /// Notes a step just after this reading. One that soon takes the last step back leaves no trace of either.
    fn step_to(&mut self, skew: Skew) {
        let at = self.skew().to_usage(self.wall).after(Duration::from_micros(1));
        if let Some(last) = self.steps.pop() {
            let is_soon = difference(at, last.at) < last.skew.distance(skew);
            if is_soon && self.skew().distance(skew) < TOLERANCE {
                return;
            }
            self.steps.push(last);
        }
        self.steps.push(ClockStep { at, skew });
        if self.steps.len() > MAX_STEPS {
            self.steps.remove(0);
        }
    }
}

/// The usage clock of a running controller.
#[derive(Debug)]
pub struct UsageClock {
    started: Instant,
    wall_at_start: Timestamp,
    inherited_skew: i64,
    /// How long no controller seems to have run before the start. It is negative if the clock was set back meanwhile.
    downtime: i64,
    last: ClockReading,
}

impl UsageClock {
    /// Goes on from the last reading of a former controller, if there is one.
    #[must_use]
    pub fn start(last: Option<ClockReading>, wall: Timestamp, steady: Instant) -> Self {
        let last = last.unwrap_or(ClockReading { wall, steps: Vec::new() });
        let mut inherited_skew = last.skew().0;
        let mut downtime = difference(wall, last.wall);
        // A clock that was set back may have been put right while no controller ran. Tenants do not pay for that doubt.
        if inherited_skew < 0 && downtime.saturating_add(inherited_skew) >= 0 {
            downtime += inherited_skew;
            inherited_skew = 0;
        }
        Self { started: steady, wall_at_start: wall, inherited_skew, downtime, last }
    }

    /// Compares the wall clock with the monotonic one.
    pub fn read(&mut self, wall: Timestamp, steady: Instant) -> ClockReading {
        let expected = self.wall_at_start.after(steady.saturating_duration_since(self.started));
        let skew = Skew(self.inherited_skew.saturating_add(self.uncounted(difference(wall, expected))));
        if skew.distance(self.last.skew()) >= TOLERANCE {
            self.last.step_to(skew);
        }
        self.last.wall = wall;
        self.last.clone()
    }

    /// Returns how much of the wall clock's advance since the former controller was no real time. `stepped` is the sum of
    /// its steps since the start.
    fn uncounted(&self, stepped: i64) -> i64 {
        let corrected_downtime = self.downtime.saturating_add(stepped);
        if self.downtime < 0 {
            // The clock was behind at the start. Once it has caught up, the downtime is known.
            corrected_downtime.min(0)
        } else if stepped < 0 && corrected_downtime >= 0 {
            // The clock was ahead at the start, so the downtime was shorter than it seemed.
            0
        } else {
            stepped
        }
    }
}

fn difference(later: Timestamp, earlier: Timestamp) -> i64 {
    later.micros().cast_signed().saturating_sub(earlier.micros().cast_signed())
}

#[cfg(test)]
mod tests {
    use super::*;
    use Event::{Down, Run, Step};

    /// Each has a number of seconds.
    #[derive(Debug, Clone, Copy)]
    enum Event {
        Run(u64),
        Step(i64),
        /// The controller stops, and the wall clock has advanced so much when the next one starts.
        Down(i64),
    }

    fn counted_seconds(events: &[Event]) -> u64 {
        let first = Timestamp::from_micros(1_800_000_000_000_000);
        let moved = |wall, seconds: i64| Skew(seconds * 1_000_000).to_wall(wall);
        let mut wall = first;
        let mut steady = Instant::now();
        let mut clock = UsageClock::start(None, wall, steady);
        for event in events {
            let last = clock.read(wall, steady);
            match *event {
                Run(seconds) => {
                    wall = wall.after(Duration::from_secs(seconds));
                    steady += Duration::from_secs(seconds);
                }
                Step(seconds) => wall = moved(wall, seconds),
                Down(seconds) => {
                    wall = moved(wall, seconds);
                    clock = UsageClock::start(Some(last), wall, steady);
                }
            }
        }
        clock.read(wall, steady).skew().to_usage(wall).since(first).as_secs()
    }

    #[test]
    fn a_step_does_not_move_a_past_period() {
        let at = |second: u64| Timestamp::from_micros(second * 1_000_000);
        let start = Instant::now();
        // The clock is read every ten seconds from 1000 on. The periods end at 950, 1005, 1050 and 1150.
        for (walls, ends) in [
            (&[1_010, 1_120][..], [950, 1_005, 1_010, 1_050]),
            (&[1_010, 980], [950, 1_045, 1_090, 1_190]),
            (&[1_010, 9_020, 1_030], [950, 1_005, 1_050, 1_150]),
            (&[1_010, 20, 1_030], [950, 1_005, 1_050, 1_150]),
        ] {
            let mut clock = UsageClock::start(None, at(1_000), start);
            for (turn, wall) in (1..).zip(walls) {
                clock.read(at(*wall), start + Duration::from_secs(10 * turn));
            }
            let found = [950, 1_005, 1_050, 1_150].map(|end| clock.last.usage_at(at(end)).since_epoch().as_secs());
            assert_eq!(found, ends, "{walls:?}");
            assert_eq!(clock.last.wall_at(at(1_005)), at(1_005));
        }
    }

    #[test]
    fn real_time_counts_and_steps_do_not() {
        const DAY: i64 = 86_400;
        for events in [
            &[Run(60), Down(30), Run(10)][..],
            &[Run(60), Step(DAY), Run(40)],
            &[Run(60), Step(-DAY), Run(40)],
            &[Run(60), Step(DAY), Run(30), Step(-DAY), Run(10)],
            &[Run(60), Step(DAY), Down(30), Run(10)],
            &[Run(60), Step(-DAY), Down(30), Run(10)],
            &[Run(60), Step(DAY), Down(30), Step(-DAY), Run(10)],
            &[Run(60), Step(-DAY), Down(30 + DAY), Run(10)],
            // The machine boots with a wrong clock, which NTP then corrects.
            &[Run(60), Down(30 - DAY), Run(5), Step(DAY), Run(5)],
            &[Run(60), Down(30 + DAY), Run(5), Step(-DAY), Run(5)],
            // Nothing tells how long this downtime was.
            &[Run(60), Down(-DAY), Run(40)],
        ] {
            assert_eq!(counted_seconds(events), 100, "{events:?}");
        }
    }
}
