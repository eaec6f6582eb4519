//! The clocks that decisions depend on. With the feature `simulated-clock`, a simulation can set them for its own thread.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// The monotonic clock.
#[must_use]
pub fn steady_now() -> Instant {
    #[cfg(feature = "simulated-clock")]
    if let Some(simulated) = simulated::get() {
        return simulated.steady;
    }
    Instant::now()
}

/// The wall clock.
#[must_use]
pub fn system_now() -> SystemTime {
    UNIX_EPOCH + wall_now()
}

/// The wall clock, since the epoch. A clock before 1970 reads as the epoch.
pub(crate) fn wall_now() -> Duration {
    #[cfg(feature = "simulated-clock")]
    if let Some(simulated) = simulated::get() {
        return simulated.wall;
    }
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

#[cfg(feature = "simulated-clock")]
pub use simulated::simulate;

#[cfg(feature = "simulated-clock")]
mod simulated {
    use std::{
        cell::Cell,
        sync::OnceLock,
        time::{Duration, Instant},
    };

    #[derive(Clone, Copy)]
    pub(super) struct Clocks {
        pub(super) wall: Duration,
        pub(super) steady: Instant,
    }

    thread_local! {
        static CLOCKS: Cell<Option<Clocks>> = const { Cell::new(None) };
    }

    pub(super) fn get() -> Option<Clocks> {
        CLOCKS.get()
    }

    /// Stops both clocks of this thread: the wall clock at `wall` since the epoch, the monotonic one at `elapsed` since
    /// a fixed start.
    pub fn simulate(wall: Duration, elapsed: Duration) {
        static START: OnceLock<Instant> = OnceLock::new();
        CLOCKS.set(Some(Clocks { wall, steady: *START.get_or_init(Instant::now) + elapsed }));
    }
}
