//! Judges a new build by its passes after the swap. It does no I/O.
//!
//! The clocks are only in memory, so a probation begins anew with each start.

use std::time::{Duration, Instant};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Open,
    Proven,
    /// The build reaches no controller.
    Silent,
}

pub(super) struct Probation {
    length: Duration,
    longest_silence: Duration,
    first_report: Option<Instant>,
    silent_since: Option<Instant>,
}

impl Probation {
    pub(super) fn new(length: Duration, longest_silence: Duration) -> Self {
        Self { length, longest_silence, first_report: None, silent_since: None }
    }

    /// Counts a pass that has ended at `now`.
    pub(super) fn judge(&mut self, has_reported: bool, now: Instant) -> Verdict {
        if has_reported {
            self.silent_since = None;
            if now.duration_since(*self.first_report.get_or_insert(now)) >= self.length {
                return Verdict::Proven;
            }
        } else if now.duration_since(*self.silent_since.get_or_insert(now)) >= self.longest_silence {
            return Verdict::Silent;
        }
        Verdict::Open
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PERIOD: Duration = Duration::from_secs(60);

    #[test]
    fn only_a_report_proves_a_build_and_only_lasting_silence_ends_it() {
        // Each sign is a pass, of which `+` has reported.
        for (passes, expected) in [
            ("+++++", Verdict::Open),
            ("++++++", Verdict::Proven),
            ("--+++++", Verdict::Open),
            ("+++++--", Verdict::Open),
            ("---+---", Verdict::Open),
            ("----", Verdict::Silent),
            ("+++++----", Verdict::Silent),
        ] {
            let mut probation = Probation::new(5 * PERIOD, 3 * PERIOD);
            let mut now = Instant::now();
            let mut verdict = Verdict::Open;
            for sign in passes.chars() {
                verdict = probation.judge(sign == '+', now);
                now += PERIOD;
            }
            assert_eq!(verdict, expected, "{passes}");
        }
    }
}
