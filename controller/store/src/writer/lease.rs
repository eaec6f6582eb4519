//! Until when this process may answer and act as the leader, and the term of its writes.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

/// How long one successful check of the leader lock counts. The server ends the lock's session after
/// [`super::session::SILENCE_SECS`] without a check, which is later, so no other controller can lead before.
const LEASE: Duration = Duration::from_secs(4);

/// The lead over a database. Clones share it; without a lock, nobody leads.
#[derive(Debug, Clone, Default)]
pub struct LeaderLease(Arc<Mutex<LeaseState>>);

#[derive(Debug, Default)]
struct LeaseState {
    right: Validity,
    /// Name of the session with the lock. The database has it, too, until another controller leads.
    term: Option<Arc<str>>,
}

#[derive(Debug, Default, Clone, Copy)]
enum Validity {
    #[default]
    None,
    Until(Instant),
    /// The lock ends only with this process.
    Always,
}

impl LeaderLease {
    fn known(&self) -> MutexGuard<'_, LeaseState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether this process may answer from memory and send requests to BMCs. A process that was paused for long may
    /// not.
    #[must_use]
    pub fn is_held(&self) -> bool {
        match self.known().right {
            Validity::None => false,
            Validity::Until(end) => Instant::now() < end,
            Validity::Always => true,
        }
    }

    pub(crate) fn hold_always(&self) {
        self.known().right = Validity::Always;
    }

    /// The lock was held at a check that began at `checked`.
    pub(crate) fn extend(&self, checked: Instant) {
        self.known().right = Validity::Until(checked + LEASE);
    }

    pub(crate) fn end(&self) {
        self.known().right = Validity::None;
    }

    pub(crate) fn term(&self) -> Option<Arc<str>> {
        self.known().term.clone()
    }

    pub(crate) fn begin_term(&self, term: &str) {
        self.known().term = Some(term.into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lead_lasts_four_seconds_from_its_last_check() {
        let (lead, now) = (LeaderLease::default(), Instant::now());
        assert!(!lead.is_held());
        for (age, held) in [(0, true), (3, true), (5, false)] {
            lead.extend(now.checked_sub(Duration::from_secs(age)).unwrap());
            assert_eq!(lead.is_held(), held, "{age}");
        }
        lead.extend(now);
        lead.end();
        assert!(!lead.is_held());
        lead.hold_always();
        assert!(lead.is_held());
    }
}
