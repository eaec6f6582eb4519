//! Rate limit for log lines about clients: one per second for each kind, with a count.

use std::{
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

const INTERVAL: Duration = Duration::from_secs(1);

/// Rate limit for one kind of line.
#[derive(Debug, Default)]
pub(crate) struct Rated(Mutex<(Option<Instant>, u64)>);

impl Rated {
    /// Counts an occurrence. If a line is due, returns the count since the last line.
    pub(crate) fn now(&self) -> Option<u64> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        state.1 += 1;
        if state.0.is_some_and(|last| last.elapsed() < INTERVAL) {
            return None;
        }
        let times = state.1;
        *state = (Some(Instant::now()), 0);
        Some(times)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_few_and_count_what_is_left_out() {
        let rated = Rated::default();
        assert_eq!(rated.now(), Some(1));
        assert!((0..999).all(|_| rated.now().is_none()));
        rated.0.lock().unwrap().0 = Some(Instant::now() - INTERVAL);
        assert_eq!(rated.now(), Some(1000));
    }
}
