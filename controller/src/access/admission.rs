//! Lets a call that lasts, such as a stream, find out that its client would no longer be admitted.

use std::{future::pending, time::Duration};

use tonic::{Request, Status};

use super::gatekeeper::Gatekeeper;
use crate::listen::PeerInfo;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The admission of a call's client; empty if the call has passed no gatekeeper.
#[derive(Debug, Clone, Default)]
pub(crate) struct Admission(pub(super) Option<(Gatekeeper, PeerInfo)>);

impl Admission {
    pub(crate) fn of<T>(request: &Request<T>) -> Self {
        request.extensions().get().cloned().unwrap_or_default()
    }

    /// Why the client would not be admitted now.
    pub(crate) fn refusal(&self) -> Option<Status> {
        let (gatekeeper, peer) = self.0.as_ref()?;
        gatekeeper.refusal(peer)
    }

    /// Waits until the client's certificate has expired or is revoked, and returns the refusal.
    pub(crate) async fn lost(&self) -> Status {
        let Some((gatekeeper, peer)) = &self.0 else { return pending().await };
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            if let Some(refusal) = gatekeeper.refusal(peer) {
                return refusal;
            }
        }
    }
}
