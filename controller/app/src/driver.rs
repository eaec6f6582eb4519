//! What a driver is, and when it wants to run.
//!
//! Each topic implements its own driver, and [`crate::drivers`] lists them all. This module lies below both, so that they
//! do not import each other.

use std::time::Duration;

use async_trait::async_trait;
use store::StoreError;

/// Background work, as one pass that the [`Runner`](crate::drivers::Runner) repeats.
#[async_trait]
pub trait Driver: Send + 'static {
    /// Its name in `sitectl driver list`, and the label `task` of its metrics.
    fn name(&self) -> &'static str;

    /// Asked before each pass and each pause.
    fn schedule(&self) -> Schedule;

    /// Does what is due. It can be cut off at any `await`, and is called again after a failure or a panic.
    async fn pass(&mut self) -> Result<(), PassError>;

    /// Returns when there is something new, which ends the pause.
    async fn woken(&mut self) {
        std::future::pending().await
    }

    /// Called instead of a pass while the driver lacks what it [needs](Schedule::with_needs).
    fn held_back(&mut self) {}
}

/// A [`Driver`] whose methods are plain `async` functions. Implement this one, and the type is a `Driver` too.
///
/// The methods of `Driver` have the lifetime bounds of `#[async_trait]`. Under such bounds, rustc does not remember that a
/// type is `Send`, and would prove that again for the whole site in each driver, which takes seconds.
pub trait StaticDriver: Send + 'static {
    /// See [`Driver::name`].
    fn name(&self) -> &'static str;

    /// See [`Driver::schedule`].
    fn schedule(&self) -> Schedule;

    /// See [`Driver::pass`].
    fn pass(&mut self) -> impl Future<Output = Result<(), PassError>> + Send;

    /// See [`Driver::woken`].
    fn woken(&mut self) -> impl Future<Output = ()> + Send {
        std::future::pending()
    }

    /// See [`Driver::held_back`].
    fn held_back(&mut self) {}
}

#[async_trait]
impl<D: StaticDriver> Driver for D {
    fn name(&self) -> &'static str {
        StaticDriver::name(self)
    }

    fn schedule(&self) -> Schedule {
        StaticDriver::schedule(self)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        StaticDriver::pass(self).await
    }

    async fn woken(&mut self) {
        StaticDriver::woken(self).await;
    }

    fn held_back(&mut self) {
        StaticDriver::held_back(self);
    }
}

/// Why a pass has failed. The text is logged and shown to viewers, so it has no secret.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PassError {
    /// The database has failed. [`StoreError::Gone`] ends the controller.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// Anything else.
    #[error("{0}")]
    Other(Box<dyn std::error::Error + Send + Sync>),
}

impl PassError {
    /// A failure that is not the database's.
    pub fn other(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Self {
        Self::Other(error.into())
    }
}

/// What a pass cannot run without.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Needs {
    /// It also runs on a controller that does not lead.
    Nothing,
    /// The leader's lock.
    Lead,
    /// The lock, a database that can be written, and a site that is not paused.
    Changes,
}

/// When a driver's passes run, and for how long.
#[derive(Debug, Clone, Copy)]
pub struct Schedule {
    /// `None` if it runs only when it is woken.
    pub(crate) interval: Option<Duration>,
    /// `None` for a server.
    pub(crate) time_limit: Option<Duration>,
    pub(crate) needs: Needs,
    longest_backoff: Duration,
}

impl Schedule {
    /// A pass whenever the driver is woken. A failed one is not repeated.
    pub const WHEN_WOKEN: Self = Self {
        interval: None,
        time_limit: Some(Duration::from_secs(600)),
        needs: Needs::Nothing,
        longest_backoff: Duration::from_secs(5),
    };

    /// A server's pass does not end. If it does, it is begun again.
    pub const SERVER: Self = Self { time_limit: None, ..Self::every(Duration::from_millis(100)) };

    /// A pass at the start, and then this long after each.
    #[must_use]
    pub const fn every(interval: Duration) -> Self {
        Self { interval: Some(interval), ..Self::WHEN_WOKEN }
    }

    /// Holds passes back while the controller lacks this.
    #[must_use]
    pub const fn with_needs(self, needs: Needs) -> Self {
        Self { needs, ..self }
    }

    /// Cuts a pass off after this time, instead of ten minutes.
    #[must_use]
    pub const fn with_time_limit(self, limit: Duration) -> Self {
        Self { time_limit: Some(limit), ..self }
    }

    /// Lets failures double the interval up to this, instead of five seconds. Zero keeps the interval.
    #[must_use]
    pub const fn with_backoff(self, longest_backoff: Duration) -> Self {
        Self { longest_backoff, ..self }
    }

    /// The pause after so many failures in a row.
    pub(crate) fn pause(&self, failures: u32) -> Option<Duration> {
        let interval = self.interval?;
        Some(types::doubled_pause(interval, failures, self.longest_backoff).max(interval))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_double_the_pause_up_to_a_limit_and_never_shorten_it() {
        let pauses =
            |schedule: Schedule| [0, 1, 2, 3, u32::MAX].map(|failures| schedule.pause(failures).unwrap().as_secs());
        let second = Schedule::every(Duration::from_secs(1));
        assert_eq!(pauses(second), [1, 2, 4, 5, 5]);
        assert_eq!(pauses(second.with_backoff(Duration::ZERO)), [1; 5]);
        assert_eq!(pauses(Schedule::every(Duration::from_secs(60))), [60; 5]);
        assert_eq!(Schedule::WHEN_WOKEN.pause(1), None);
    }
}
