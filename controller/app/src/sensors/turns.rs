//! When a host is due for a quick and for a full pass. Pure.

use std::{
    hash::{DefaultHasher, Hash, Hasher as _},
    time::{Duration, Instant},
};

use bmc::sensors::{Layout, Reading};
use fleet::{SensorSettings, hardware::Pass};
use types::Timestamp;

/// A BMC counts as unread after so many quick passes in a row have failed.
const FAILURES: u32 = 5;
/// While a host has a fault or was not read completely, a full pass follows so many quick ones.
const QUICK_PER_FULL: u32 = 10;

/// What is remembered of one host between passes.
#[derive(Debug)]
pub(super) struct Turns {
    /// `None` while such a pass runs.
    quick_at: Option<Instant>,
    full_at: Option<Instant>,
    /// A quick pass has seen a change while a full one ran.
    is_outdated: bool,
    pub(super) layout: Option<Layout>,
    /// Of the health that the last quick pass has seen.
    digest: Option<u64>,
    failures: u32,
    failing_since: Timestamp,
}

fn digest(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

impl Turns {
    /// Its first passes are spread over an interval, by its name.
    pub(super) fn new(name: &str, settings: &SensorSettings, now: Instant) -> Self {
        let first = now + settings.interval() * u32::try_from(digest(name) % 1_000).unwrap_or_default() / 1_000;
        Self {
            quick_at: Some(first),
            full_at: Some(first + settings.interval() / 2),
            is_outdated: false,
            layout: None,
            digest: None,
            failures: 0,
            failing_since: Timestamp::default(),
        }
    }

    /// Since when a pass is due. A BMC that fails the quick ones gets no full one.
    pub(super) fn due(&self, pass: Pass, now: Instant) -> Option<Instant> {
        if pass != Pass::Quick && !self.is_read() {
            return None;
        }
        let at = if pass == Pass::Quick { self.quick_at } else { self.full_at };
        at.filter(|at| *at <= now)
    }

    pub(super) fn begin(&mut self, pass: Pass) {
        if pass == Pass::Quick {
            self.quick_at = None;
        } else {
            self.full_at = None;
            self.is_outdated = false;
        }
    }

    /// Ends a quick pass that was due at `due`. Without a reading, it has failed.
    pub(super) fn end_quick(
        &mut self,
        reading: Option<&Reading>,
        due: Instant,
        settings: &SensorSettings,
        now: Instant,
    ) {
        self.quick_at = Some((due + settings.interval()).max(now + settings.interval() / 2));
        self.layout = reading.and_then(|reading| reading.layout.clone());
        let Some(reading) = reading.filter(|reading| !reading.parts.is_empty()) else {
            if self.failures == 0 {
                self.failing_since = Timestamp::now();
            }
            self.failures = self.failures.saturating_add(1);
            return;
        };
        let seen: Vec<_> = reading.parts.iter().map(|part| (&part.path, part.health, &part.message)).collect();
        let seen = digest((seen, reading.is_off));
        let had_failed = self.failures >= FAILURES;
        self.failures = 0;
        if self.digest.replace(seen).is_some_and(|before| before != seen) || had_failed {
            self.full_at = self.full_at.map(|at| at.min(now));
            self.is_outdated = true;
        }
    }

    /// Ends a full pass. `is_settled` says that it has read all and found no fault.
    pub(super) fn end_full(&mut self, is_settled: bool, settings: &SensorSettings, now: Instant) {
        let soon = settings.full_interval().min(settings.interval() * QUICK_PER_FULL);
        let pause = match (self.is_outdated, is_settled) {
            (true, _) => Duration::ZERO,
            (false, true) => settings.full_interval(),
            (false, false) => soon,
        };
        self.full_at = Some(now + pause);
    }

    /// Leaves a host alone for an interval.
    pub(super) fn skip(&mut self, settings: &SensorSettings, now: Instant) {
        let later = |at: Instant| at.max(now + settings.interval());
        self.quick_at = self.quick_at.map(later);
        self.full_at = self.full_at.map(later);
    }

    /// Since when its BMC could not be read, once that is more than a passing failure.
    pub(super) fn unread_since(&self) -> Option<Timestamp> {
        (self.failures >= FAILURES).then_some(self.failing_since)
    }

    pub(super) fn is_read(&self) -> bool {
        self.failures == 0
    }
}
