//! How often work for viewers is repeated.

use std::time::Duration;

const MIN_PAUSE: Duration = Duration::from_secs(2);

/// `live.js` takes a longer silence than twice this for a lost connection.
const MAX_PAUSE: Duration = Duration::from_secs(20);

/// How long to wait before repeating work that took so long, so that watching takes about a tenth of a core at most.
pub(super) fn pause_after(work: Duration) -> Duration {
    (work * 10).clamp(MIN_PAUSE, MAX_PAUSE)
}
