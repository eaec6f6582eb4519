//! Driver `notifications`.

use std::time::{Duration, Instant};

use app::drivers::{Needs, PassError, Schedule, StaticDriver};

use crate::api::forge::Notifier;

/// Time between two turns. The commits within it make one notification.
const TURN: Duration = Duration::from_millis(50);

/// Turns between two checks of certificates, a second.
const TURNS_PER_CHECK: u64 = 20;

/// Tells DPUs of their changes, and ends their streams when the daemon stops or loses the lead.
pub(in crate::serve) struct Notifications {
    notifier: Notifier,
    last: Instant,
    turns: u64,
}

impl Notifications {
    pub(in crate::serve) fn new(notifier: Notifier) -> Self {
        Self { notifier, last: Instant::now(), turns: 0 }
    }
}

/// A shutdown would wait for open streams.
impl Drop for Notifications {
    fn drop(&mut self) {
        self.notifier.close();
    }
}

impl StaticDriver for Notifications {
    fn name(&self) -> &'static str {
        "notifications"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(TURN).with_backoff(Duration::from_secs(1)).with_needs(Needs::Lead)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        self.turns += 1;
        if self.turns.is_multiple_of(TURNS_PER_CHECK) {
            self.notifier.check_certificates();
        }
        let previous = std::mem::replace(&mut self.last, Instant::now());
        self.notifier.turn(self.last - previous);
        Ok(())
    }

    fn held_back(&mut self) {
        self.last = Instant::now();
        self.notifier.step_down();
    }
}
