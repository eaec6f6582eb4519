//! Detects that somebody else changed NVUE's configuration, by the id of the applied revision. Without I/O: `agent`
//! looks the revision up, and verifies what runs if the id has changed.

use std::time::{Duration, Instant};

/// Compares the applied revision with that of the last verified configuration, every few minutes.
pub(super) struct DriftWatch {
    /// Time between two checks; zero: no checks.
    every: Duration,
    next: Instant,
    /// The revision that was applied when the target was last known to run.
    known: Option<String>,
    /// What somebody else changed, until a later check finds no new change.
    found: Option<String>,
    /// NVUE names no revision, so the check consists in verifying the configuration.
    comparing: bool,
}

impl DriftWatch {
    pub(super) fn new(every: Duration, now: Instant) -> Self {
        Self { every, next: now + every, known: None, found: None, comparing: false }
    }

    /// Whether checks are enabled.
    pub(super) fn is_on(&self) -> bool {
        !self.every.is_zero()
    }

    pub(super) fn is_due(&self, now: Instant) -> bool {
        self.is_on() && now >= self.next
    }

    /// The target is known to run with this revision, if NVUE names one.
    pub(super) fn verified(&mut self, applied: Option<String>) {
        self.known = applied;
    }

    /// A check starts now.
    pub(super) fn looks(&mut self, now: Instant) {
        self.next = now + self.every;
    }

    /// This check verifies the configuration, since NVUE names no revision.
    pub(super) fn compares(&mut self) {
        (self.comparing, self.found) = (true, None);
    }

    /// The configuration was verified, and `restored` if it had to be applied again.
    pub(super) fn compared(&mut self, restored: bool) {
        if std::mem::take(&mut self.comparing) && restored {
            self.differs(Err("NVUE lists no revisions".to_owned()));
        }
    }

    /// The revision that was applied when the target was last known to run.
    pub(super) fn known(&self) -> Option<&str> {
        self.known.as_deref()
    }

    /// The applied configuration differs from the known one at these places, or the places are unknown.
    pub(super) fn differs(&mut self, places: Result<Vec<String>, String>) {
        const NAMED: usize = 5;
        self.found = match places {
            Ok(places) if places.is_empty() => None,
            Ok(places) => {
                let more = places.len().saturating_sub(NAMED);
                let named = places.into_iter().take(NAMED).collect::<Vec<_>>().join(", ");
                Some(if more > 0 { format!("{named} and {more} more places") } else { named })
            }
            Err(why) => Some(format!("places that are not known ({why})")),
        };
    }

    /// Where somebody else changed the configuration.
    pub(super) fn found(&self) -> Option<&str> {
        self.found.as_deref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn looks_come_at_their_time_or_never() {
        let start = Instant::now();
        let at = |secs| start + Duration::from_secs(secs);
        let mut watch = DriftWatch::new(Duration::from_secs(300), start);
        assert_eq!([299, 300].map(|secs| watch.is_due(at(secs))), [false, true]);
        watch.looks(at(310));
        assert_eq!([609, 610].map(|secs| watch.is_due(at(secs))), [false, true]);
        assert!(!DriftWatch::new(Duration::ZERO, start).is_due(at(900)));
    }

    #[test]
    fn the_first_places_are_named() {
        let mut watch = DriftWatch::new(Duration::ZERO, Instant::now());
        let places = |count: u8| Ok((1..=count).map(|number| format!("/vlan/{number}")).collect());
        for (found, text) in [
            (places(2), Some("/vlan/1, /vlan/2")),
            (places(7), Some("/vlan/1, /vlan/2, /vlan/3, /vlan/4, /vlan/5 and 2 more places")),
            (Err("no".into()), Some("places that are not known (no)")),
            (places(0), None),
        ] {
            watch.differs(found);
            assert_eq!(watch.found(), text);
        }
    }
}
