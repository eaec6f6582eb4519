//! Decides which requests are repeated, and pauses between attempts.

use std::{io, time::Duration};

use reqwest::StatusCode;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::error::{Error, Result};

const FIRST_PAUSE: Duration = Duration::from_millis(250);
const LONGEST_PAUSE: Duration = Duration::from_secs(4);

/// The growing pauses of one wait. An interruption ends only a pause, so the response to a request is never lost to it.
pub(crate) struct Wait {
    deadline: Instant,
    next_pause: Duration,
    interrupted: CancellationToken,
}

impl Wait {
    pub(super) fn new(timeout: Duration, interrupted: CancellationToken) -> Self {
        Self { deadline: Instant::now() + timeout, next_pause: FIRST_PAUSE, interrupted }
    }

    pub(crate) fn lengthen_next_pause(&mut self, at_least: Duration) {
        self.next_pause = self.next_pause.max(at_least);
    }

    /// Pauses, or fails with `why` if the time is up or the user has interrupted OpenTofu.
    pub(crate) async fn pause(&mut self, why: String) -> Result<()> {
        let left = self.deadline.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return Err(Error::TimedOut(why));
        }
        let pause = self.next_pause.min(left);
        self.next_pause = LONGEST_PAUSE.min(pause * 2);
        self.interrupted.run_until_cancelled(sleep(pause)).await.ok_or(Error::Interrupted(why))
    }
}

/// Returns true if the same request can succeed later.
pub(super) fn is_transient(error: &Error) -> bool {
    match error {
        // A proxy gives no reason.
        Error::Refused { status, reason, .. } if reason.is_empty() => matches!(
            *status,
            StatusCode::TOO_MANY_REQUESTS
                | StatusCode::BAD_GATEWAY
                | StatusCode::SERVICE_UNAVAILABLE
                | StatusCode::GATEWAY_TIMEOUT
        ),
        Error::Refused { status, reason, .. } => reason == "try_again" || *status == StatusCode::SERVICE_UNAVAILABLE,
        Error::Unreachable(cause) => !is_from_tls(cause),
        _ => false,
    }
}

fn is_from_tls(error: &(dyn std::error::Error + 'static)) -> bool {
    // The `source` of an I/O error skips the error that it wraps.
    if let Some(wrapped) = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
        return is_from_tls(wrapped);
    }
    error.is::<rustls::Error>() || error.source().is_some_and(is_from_tls)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_site_is_asked_again_but_a_full_quota_is_final() {
        for (status, reason, expected) in [
            (429, "try_again", true),
            (409, "try_again", true),
            (429, "", true),
            (503, "", true),
            (429, "quota_exceeded", false),
            (429, "limit_reached", false),
            (409, "in_use", false),
            (404, "", false),
        ] {
            let status = StatusCode::from_u16(status).unwrap();
            let error = Error::Refused { status, reason: reason.to_owned(), message: String::new() };
            assert_eq!(is_transient(&error), expected, "{status} {reason}");
        }
    }
}
