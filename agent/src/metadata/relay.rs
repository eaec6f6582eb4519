//! Passes the host's boot requests on to the controller, unread, and at a rate that leaves it to the other hosts.

use std::{
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use hyper::{StatusCode, body::Bytes};
use proto::forge::relayed_boot_request::Resource;
use tonic::Code;

use crate::controller::BootRelay;

/// The time in which the host earns one request.
const INTERVAL: Duration = Duration::from_secs(1);
/// Requests that it can save up.
const BURST: u32 = 30;

/// The way to the controller, shared by the host's connections.
#[derive(Default)]
pub(super) struct Relay(Mutex<State>);

#[derive(Default)]
struct State {
    client: Option<BootRelay>,
    /// When the host will have earned all requests that it has made.
    earned_at: Option<Instant>,
}

impl Relay {
    pub(super) fn connect(&self, client: Option<BootRelay>) {
        self.state().client = client;
    }

    /// The body for the host, or a status. The controller's own words are for operators, so the host gets none.
    pub(super) async fn pass_on(
        &self,
        instance: &str,
        resource: Resource,
        content: Vec<u8>,
    ) -> Result<Bytes, StatusCode> {
        let client = self.state().admit(Instant::now())?;
        client.call(instance, resource, content).await.map(Bytes::from).map_err(|status| {
            tracing::debug!("a boot request of the host is not answered: {:?}: {}", status.code(), status.message());
            match status.code() {
                Code::Aborted => StatusCode::CONFLICT,
                Code::InvalidArgument => StatusCode::BAD_REQUEST,
                _ => StatusCode::SERVICE_UNAVAILABLE,
            }
        })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn admit(&mut self, now: Instant) -> Result<BootRelay, StatusCode> {
        let earned_at = self.earned_at.map_or(now, |at| at.max(now)) + INTERVAL;
        if earned_at > now + INTERVAL * BURST {
            return Err(StatusCode::TOO_MANY_REQUESTS);
        }
        self.earned_at = Some(earned_at);
        self.client.clone().ok_or(StatusCode::SERVICE_UNAVAILABLE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_gets_a_burst_of_boot_requests_and_then_one_a_second() {
        let (mut state, start) = (State::default(), Instant::now());
        let mut admitted = |seconds: u32| {
            let tries = (0..100).map(|_| state.admit(start + INTERVAL * seconds).err());
            tries.filter(|refusal| *refusal != Some(StatusCode::TOO_MANY_REQUESTS)).count()
        };
        assert_eq!([0, 0, 1, 4, 1000].map(&mut admitted), [30, 0, 1, 3, 30]);
    }
}
