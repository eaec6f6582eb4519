//! Decides what is old, so that a clock that jumps ahead does not make everything old at once.

use std::time::Duration;

use types::Timestamp;

const DAY: Duration = Duration::from_secs(86_400);

/// Advances the time from which ages are counted. It catches up with the clock at twice the real speed, as it has to
/// after a downtime, and never goes back.
pub(super) fn advanced(counted_until: Timestamp, now: Timestamp, elapsed: Duration) -> Timestamp {
    now.min(counted_until.after(elapsed * 2)).max(counted_until)
}

/// Returns the time before which records are old, or `None` if they are kept for ever. It is a midnight, so that the
/// records of a day go together.
pub(super) fn cutoff(days: u32, counted_until: Timestamp, now: Timestamp) -> Option<Timestamp> {
    if days == 0 {
        return None;
    }
    let today = counted_until.min(now).since_epoch().as_secs() / DAY.as_secs();
    let first_kept_day = u32::try_from(today).ok()?.checked_sub(days)?;
    Some(Timestamp::default().after(DAY * first_kept_day))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(number: u32) -> Timestamp {
        Timestamp::default().after(DAY * number)
    }

    #[test]
    fn ages_follow_the_clock_but_not_its_jumps() {
        assert_eq!(advanced(day(500), day(501), DAY), day(501));
        assert_eq!(advanced(day(500), day(9_000), DAY), day(502));
        assert_eq!(advanced(day(500), day(0), DAY), day(500));
    }

    #[test]
    fn a_record_is_old_only_by_both_times() {
        assert_eq!(cutoff(30, day(500).after(DAY / 2), day(9_000)), Some(day(470)));
        assert_eq!(cutoff(30, day(9_000), day(500)), Some(day(470)));
        assert_eq!(cutoff(30, day(500), day(0)), None);
        assert_eq!(cutoff(0, day(500), day(500)), None);
    }
}
