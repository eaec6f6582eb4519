//! When a host is due for a quick and for a full pass. Pure.

use std::{
    hash::{DefaultHasher, Hash, Hasher as _},
    time::{Duration, Instant},
};

use bmc::sensors::{Layout, Reading};
use fleet::{SensorSettings, hardware::Pass};
use types::Timestamp;

use super::{account::Account, power::PowerPasses};

/// While a host has a fault or was not read completely, a full pass follows so many quick ones.
const QUICK_PER_FULL: u32 = 10;
/// A BMC that starts can hide its leak detection. One without detectors is searched in so many quick passes after a
/// failure, and once in so many otherwise.
const SEARCH_PASSES: u32 = 10;

/// A BMC can show the adapters of a host's former boot until the host's firmware has tested itself, which takes up to so long.
const SELF_TEST_TIME: Duration = Duration::from_secs(900);
/// The first pass for the adapters of a host that starts comes after this time.
const FIRST_PAUSE_AFTER_START: Duration = Duration::from_secs(20);

/// What a full pass leaves to do.
#[derive(Debug, Clone, Copy)]
pub(super) enum Outlook {
    /// It has read all, and the host has no fault.
    Settled,
    Unsettled,
    /// A fault ends if its part is still well after this time.
    Quiet(Duration),
}

/// What is remembered of one host between passes.
#[derive(Debug)]
pub(super) struct Turns {
    /// `None` while such a pass runs.
    quick_at: Option<Instant>,
    full_at: Option<Instant>,
    /// Something has changed since the last full pass began.
    pub(super) is_outdated: bool,
    pub(super) layout: Option<Layout>,
    /// Of the health that the last quick pass has seen.
    digest: Option<u64>,
    /// The last quick pass has read nothing.
    is_silent: bool,
    /// So many quick passes in a row were complete.
    calm_passes: u32,
    /// An operator has last asked for a retry at this time.
    retried_at: Option<Timestamp>,
    /// A full pass was made due for the boot at this time.
    followed_boot: Option<Timestamp>,
    /// The serial numbers of the host's adapters were known at the last look.
    had_serials: bool,
    pub(super) account: Account,
    pub(super) power: PowerPasses,
    /// The last full pass has found parts missing, which count only if the next one does so too.
    pub(super) suspects_loss: bool,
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
            is_silent: false,
            calm_passes: SEARCH_PASSES + u32::try_from(digest(name) % u64::from(SEARCH_PASSES)).unwrap_or_default(),
            retried_at: None,
            followed_boot: None,
            had_serials: false,
            account: Account::default(),
            power: PowerPasses::default(),
            suspects_loss: false,
        }
    }

    /// Since when a pass is due. A BMC that answers no quick one gets no full one.
    pub(super) fn due(&self, pass: Pass, now: Instant) -> Option<Instant> {
        if pass != Pass::Quick && self.is_silent {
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

    /// Ends a quick pass that was due at `due`.
    pub(super) fn end_quick(&mut self, reading: &Reading, due: Instant, settings: &SensorSettings, now: Instant) {
        self.quick_at = Some((due + settings.interval()).max(now + settings.interval() / 2));
        let has_recovered = reading.is_complete() && self.account.fails_quick_passes();
        self.account.note(Pass::Quick, reading, Timestamp::now());
        self.calm_passes = if reading.is_complete() { self.calm_passes.wrapping_add(1) } else { 0 };
        if reading.layout.is_some() || !self.knows_detectors() {
            // A full pass that has ended meanwhile may have found more.
            let before = std::mem::replace(&mut self.layout, reading.layout.clone());
            self.add_leak_sensors_of(before.as_ref());
        }
        let is_time_to_search = self.calm_passes < SEARCH_PASSES || self.calm_passes.is_multiple_of(SEARCH_PASSES);
        if is_time_to_search && !self.knows_detectors() {
            self.search_again();
        }
        self.is_silent = reading.parts.is_empty();
        if self.is_silent {
            return;
        }
        let seen: Vec<_> = reading.parts.iter().map(|part| (&part.path, part.health, &part.message)).collect();
        let seen = digest((seen, reading.is_off));
        if self.digest.replace(seen).is_some_and(|before| before != seen) || has_recovered {
            self.hasten_full(now);
        }
    }

    pub(super) fn end_full(&mut self, reading: &Reading, outlook: Outlook, settings: &SensorSettings, now: Instant) {
        self.account.note(Pass::Full, reading, Timestamp::now());
        // A full pass has more time for its search.
        if reading.is_complete() || !self.knows_detectors() {
            self.layout.clone_from(&reading.layout);
        } else {
            self.add_leak_sensors_of(reading.layout.as_ref());
        }
        let soon = settings.full_interval().min(settings.interval() * QUICK_PER_FULL);
        let pause = match outlook {
            _ if self.is_outdated => Duration::ZERO,
            // A pass that was skipped or got no answer has cost next to nothing.
            _ if reading.parts.is_empty() => soon.min(settings.interval()),
            Outlook::Settled if self.suspects_loss => soon,
            Outlook::Settled => settings.full_interval(),
            Outlook::Unsettled => soon,
            Outlook::Quiet(time) => soon.min(time),
        };
        self.full_at = Some(now + pause);
    }

    /// Has the next quick pass look for leak detectors.
    pub(super) fn search_again(&mut self) {
        if let Some(layout) = &mut self.layout {
            layout.search_again();
        }
    }

    /// Has all parts read anew if an operator has asked for a retry since the last call.
    pub(super) fn follow_retry(&mut self, retried_at: Option<Timestamp>, now: Instant) {
        if self.retried_at != retried_at {
            self.retried_at = retried_at;
            self.hasten_full(now);
        }
    }

    /// Has all parts read once for each boot after which they have not been read.
    pub(super) fn follow_boot(&mut self, unread_boot: Option<Timestamp>, now: Instant) {
        if unread_boot.is_some() && self.followed_boot != unread_boot {
            self.followed_boot = unread_boot;
            self.hasten_full(now);
        }
    }

    /// Has all parts read once a repair has made the known serial numbers void. Until then, no swap would be noticed.
    pub(super) fn follow_serials(&mut self, has_serials: bool, now: Instant) {
        if std::mem::replace(&mut self.had_serials, has_serials) && !has_serials {
            self.hasten_full(now);
        }
    }

    /// Has the adapters of a host that has started `since` so long read again, until its self-test is surely over. Each pause
    /// is about twice the time since the start, so that this takes few passes.
    pub(super) fn follow_start(&mut self, since: Duration, now: Instant) {
        if since < SELF_TEST_TIME {
            self.repeat_full_within((since * 2).max(FIRST_PAUSE_AFTER_START), now);
        }
    }

    /// Has the next full pass begin after this time at the latest.
    pub(super) fn repeat_full_within(&mut self, pause: Duration, now: Instant) {
        self.full_at = self.full_at.map(|at| at.min(now + pause));
    }

    /// Makes a full pass due now, or as soon as the running one has ended.
    pub(super) fn hasten_full(&mut self, now: Instant) {
        self.full_at = self.full_at.map(|at| at.min(now));
        self.is_outdated = true;
    }

    fn add_leak_sensors_of(&mut self, other: Option<&Layout>) {
        if let (Some(layout), Some(other)) = (&mut self.layout, other) {
            layout.add_leak_sensors_of(other);
        }
    }

    fn knows_detectors(&self) -> bool {
        self.layout.as_ref().is_some_and(Layout::has_leak_detectors)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_adapters_are_read_a_few_times_after_a_start_and_once_after_the_self_test() {
        let start = Instant::now();
        let hour = Duration::from_secs(3_600);
        let mut turns = Turns::new("host-1", &SensorSettings::default(), start);
        turns.full_at = Some(start + hour);
        let mut passes = Vec::new();
        for since in (0..3_600).step_by(10).map(Duration::from_secs) {
            turns.follow_start(since, start + since);
            if turns.due(Pass::Full, start + since).is_some() {
                passes.push(since);
                turns.full_at = Some(start + since + hour);
            }
        }
        assert!(passes.len() <= 5 && passes[0] == FIRST_PAUSE_AFTER_START, "{passes:?}");
        assert!(passes.last().is_some_and(|last| *last >= SELF_TEST_TIME), "{passes:?}");
    }
}
