//! Refusals that say when to come back.

use std::time::Duration;

use app::ops::Reason;
use tonic::{Status, metadata::MetadataValue};

/// HTTP's `Retry-After` counts whole seconds.
pub(crate) const SHORTEST_WAIT: Duration = Duration::from_secs(1);

/// Refuses a call that has changed nothing. Clients repeat such a call by themselves after `wait`.
pub(crate) fn retry_after(wait: Duration, message: impl Into<String>) -> Status {
    let seconds = wait.max(SHORTEST_WAIT).as_secs_f64().ceil() as u64;
    let mut status = Status::resource_exhausted(message);
    status.metadata_mut().insert(proto::RETRY_AFTER, seconds.into());
    status.metadata_mut().insert(proto::ERROR_REASON, MetadataValue::from_static(Reason::TryAgain.as_str()));
    status
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_is_rounded_up_to_whole_seconds() {
        for (millis, seconds) in [(0, "1"), (1_000, "1"), (1_001, "2")] {
            let status = retry_after(Duration::from_millis(millis), "wait");
            assert_eq!(status.metadata().get(proto::RETRY_AFTER).unwrap(), seconds);
        }
    }
}
