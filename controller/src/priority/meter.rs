//! Measures the CPU time of work on one thread.

use std::time::Duration;

/// Linux updates a running thread's CPU time at each tick of its clock, usually 250 times a second.
const TICK: Duration = Duration::from_millis(4);

/// A measurement that has begun on this thread.
pub(super) struct Meter {
    before: Option<Duration>,
}

impl Meter {
    pub(super) fn start() -> Self {
        Self { before: thread_time() }
    }

    /// Returns the CPU time of work that has taken `elapsed`. On a busy machine that is much less.
    pub(super) fn cpu_time(&self, elapsed: Duration) -> Duration {
        if elapsed <= TICK {
            return elapsed;
        }
        match (self.before, thread_time()) {
            (Some(before), Some(now)) => elapsed.min(now.saturating_sub(before) + TICK),
            _ => elapsed,
        }
    }
}

/// Returns how long this thread has run, if the kernel says so.
fn thread_time() -> Option<Duration> {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").ok()?;
    let nanoseconds = text.split_whitespace().next()?.parse().ok()?;
    Some(Duration::from_nanos(nanoseconds))
}
