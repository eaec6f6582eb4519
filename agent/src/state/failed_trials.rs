//! The change that has cut this DPU off from the site, so that not even a restarted agent repeats it soon.

use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};

use super::{AppliedDir, Digest, remove, write_private};

const FILE: &str = "failed-trials.json";

/// The last change whose trial has failed.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct FailedTrials {
    /// Digest of its text and versions.
    pub(crate) change: Digest,
    count: u32,
    at: SystemTime,
    pub(crate) reason: String,
}

impl FailedTrials {
    /// The hours for which the change is not tried after its last failure, if they still last. They begin after so many
    /// `tries` and double, as the cause may have been an outage at the same time.
    pub(crate) fn pause(&self, tries: u32, now: SystemTime) -> Option<u64> {
        let hours = (1 << self.count.checked_sub(tries)?.min(5)).min(24);
        let away = now.duration_since(self.at).unwrap_or_else(|back| back.duration());
        (away < Duration::from_secs(hours * 3_600)).then_some(hours)
    }

    pub(crate) fn of(change: &Digest, applied: &AppliedDir) -> Option<Self> {
        Self::read(applied).filter(|stored| stored.change == *change)
    }

    fn read(applied: &AppliedDir) -> Option<Self> {
        serde_json::from_slice(&types::read_file(&applied.file(FILE), 1 << 20).ok()?).ok()
    }

    /// Counts one more.
    pub(crate) fn note(change: Digest, reason: String, applied: &AppliedDir) {
        let count = Self::of(&change, applied).map_or(1, |before| before.count.saturating_add(1));
        let failed = Self { change, count, at: types::system_now(), reason };
        let json = serde_json::to_vec(&failed).unwrap_or_default();
        if let Err(error) = write_private(&applied.file(FILE), &json) {
            tracing::error!("the failed trial cannot be recorded in the state directory: {error}");
        }
    }

    pub(crate) fn forget(applied: &AppliedDir) {
        if let Err(error) = remove(&applied.file(FILE)) {
            tracing::error!("the failed trial cannot be removed from the state directory: {error}");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pause_doubles_up_to_a_day() {
        let pause = |count, minutes: u64| {
            let failed =
                FailedTrials { change: Digest::of(&[]), count, at: SystemTime::UNIX_EPOCH, reason: String::new() };
            failed.pause(2, failed.at + Duration::from_secs(60 * minutes))
        };
        assert_eq!([1, 2, 3, 4, 99].map(|count| pause(count, 59)), [None, Some(1), Some(2), Some(4), Some(24)]);
        assert_eq!([2, 3].map(|count| pause(count, 60)), [None, Some(2)]);
    }
}
