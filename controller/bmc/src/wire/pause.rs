//! `Retry-After`: a BMC that is busy gets no request until the time that it names.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, SystemTime},
};

use reqwest::{StatusCode, Url, header};
use types::Timestamp;

use super::response::RawResponse;

/// A wrong header must not make a BMC unmanageable.
const MAX_PAUSE: Duration = Duration::from_secs(15 * 60);

/// The pauses that BMCs have asked for, each with the status that did. Clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Pauses(Arc<Mutex<HashMap<String, (StatusCode, Timestamp)>>>);

impl Pauses {
    fn all(&self) -> MutexGuard<'_, HashMap<String, (StatusCode, Timestamp)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The pause of the BMC at this URL that lasts beyond `now`.
    pub(super) fn of(&self, url: &Url, now: Timestamp) -> Option<(StatusCode, Timestamp)> {
        self.all().get(&url.origin().ascii_serialization()).copied().filter(|(_, until)| now < *until)
    }

    /// Records the pause that a response asks for, and returns its length.
    pub(super) fn record(&self, response: &RawResponse, now: Timestamp) -> Option<Duration> {
        matches!(response.status, StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS).then_some(())?;
        let pause = length(response.header(header::RETRY_AFTER)?, response.header(header::DATE), now)?;
        self.all().insert(response.url.origin().ascii_serialization(), (response.status, now.after(pause)));
        Some(pause)
    }
}

/// The header has seconds or a date. A date is compared with the BMC's own, because its clock can be wrong.
fn length(retry_after: &str, date: Option<&str>, now: Timestamp) -> Option<Duration> {
    let length = match retry_after.trim().parse() {
        Ok(seconds) => Duration::from_secs(seconds),
        Err(_) => {
            let sent = date.and_then(|date| httpdate::parse_http_date(date).ok());
            let sent = sent.unwrap_or(SystemTime::UNIX_EPOCH + now.since_epoch());
            httpdate::parse_http_date(retry_after).ok()?.duration_since(sent).ok()?
        }
    };
    Some(length.min(MAX_PAUSE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_is_given_in_seconds_or_as_a_date() {
        let (epoch, later) = ("Thu, 01 Jan 1970 00:00:00 GMT", "Thu, 01 Jan 1970 00:02:00 GMT");
        for (retry_after, date, seconds) in [
            ("60", None, Some(60)),
            ("86400", None, Some(900)),
            (later, Some(epoch), Some(120)),
            (later, None, Some(90)),
            (epoch, Some(later), None),
            ("soon", None, None),
        ] {
            let pause = length(retry_after, date, Timestamp::from_micros(30_000_000));
            assert_eq!(pause, seconds.map(Duration::from_secs), "{retry_after}");
        }
    }
}
