//! Whether a host has been read completely of late. Pure.

use bmc::sensors::Reading;
use fleet::hardware::Pass;
use types::Timestamp;

/// A host counts as unread after so many quick passes in a row were incomplete.
const QUICK_FAILURES: u32 = 5;
/// The same holds for so many full passes.
const FULL_FAILURES: u32 = 2;
/// A reason for an incomplete pass is cut to so many characters.
const MAX_REASON_LENGTH: usize = 600;

/// What the passes say of a host's watch.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Coverage {
    /// The last pass of each kind was complete.
    Read,
    Unread {
        since: Timestamp,
        why: String,
    },
    /// There were too few passes to tell, so what is stored stays.
    Undecided,
}

/// The latest passes of one kind.
#[derive(Debug, Default)]
struct Series {
    /// The last complete pass has ended at this time.
    read_at: Option<Timestamp>,
    /// So many were incomplete since.
    failures: u32,
    failing_since: Timestamp,
    why: String,
    /// This is the reason that the last two of them have shared, or else that of the first.
    lasting_why: String,
}

#[derive(Debug, Default)]
pub(super) struct Account {
    quick: Series,
    full: Series,
}

impl Account {
    pub(super) fn note(&mut self, pass: Pass, reading: &Reading, now: Timestamp) {
        let series = if pass == Pass::Quick { &mut self.quick } else { &mut self.full };
        if reading.is_complete() {
            *series = Series { read_at: Some(now), ..Series::default() };
            return;
        }
        let why = types::first_chars(&reading.unread.join("; "), MAX_REASON_LENGTH);
        if series.failures == 0 {
            series.failing_since = now;
        }
        if series.failures == 0 || series.why == why {
            series.lasting_why.clone_from(&why);
        }
        series.why = why;
        series.failures = series.failures.saturating_add(1);
    }

    /// True if the host counts as unread once the next full pass is incomplete.
    pub(super) fn has_gap_in_full_passes(&self) -> bool {
        self.full.failures >= FULL_FAILURES - 1
    }

    pub(super) fn fails_full_passes(&self) -> bool {
        self.full.failures >= FULL_FAILURES
    }

    pub(super) fn fails_quick_passes(&self) -> bool {
        self.quick.failures >= QUICK_FAILURES
    }

    pub(super) fn coverage(&self) -> Coverage {
        let Self { quick, full, .. } = self;
        if self.fails_quick_passes() {
            let since = quick.read_at.unwrap_or(quick.failing_since);
            return Coverage::Unread { since, why: quick.lasting_why.clone() };
        }
        if self.fails_full_passes() {
            return Coverage::Unread { since: full.failing_since, why: full.lasting_why.clone() };
        }
        let is_read = |series: &Series| series.read_at.is_some() && series.failures == 0;
        if is_read(quick) && is_read(full) { Coverage::Read } else { Coverage::Undecided }
    }
}
