//! Exponential backoff.

use std::time::Duration;

/// Returns the pause `first`, doubled `doublings` times, but no more than `longest`. No argument makes it overflow.
#[must_use]
pub fn doubled_pause(first: Duration, doublings: u32, longest: Duration) -> Duration {
    let factor = 2_u32.saturating_pow(doublings);
    first.saturating_mul(factor).min(longest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_doubles_up_to_its_limit() {
        let seconds = |doublings| doubled_pause(Duration::from_secs(3), doublings, Duration::from_secs(20)).as_secs();
        assert_eq!([0, 1, 2, 3, 32, u32::MAX].map(seconds), [3, 6, 12, 20, 20, 20]);
        assert_eq!(doubled_pause(Duration::MAX, 1, Duration::MAX), Duration::MAX);
    }
}
