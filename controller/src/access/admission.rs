//! Lets a call that lasts, such as a stream, find out that its client would no longer be admitted.

use std::{future::pending, time::Duration};

use tonic::{Request, Status};

use super::{credentials::Credentials, gatekeeper::Gatekeeper};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The admission of a call's client; empty if the call has passed no gatekeeper.
#[derive(Debug, Clone, Default)]
pub(crate) struct Admission(pub(super) Option<(Gatekeeper, Credentials)>);

impl Admission {
    pub(crate) fn of<T>(request: &Request<T>) -> Self {
        request.extensions().get().cloned().unwrap_or_default()
    }

    /// Why the client would not be admitted now.
    pub(crate) fn refusal(&self) -> Option<Status> {
        let (gatekeeper, credentials) = self.0.as_ref()?;
        gatekeeper.refusal(credentials)
    }

    /// What the client has authenticated itself with.
    pub(crate) fn credentials(&self) -> Option<&Credentials> {
        self.0.as_ref().map(|(_, credentials)| credentials)
    }

    /// Waits until the client's certificate or token has expired or is revoked, and returns the refusal.
    pub(crate) async fn lost(&self) -> Status {
        let Some((gatekeeper, credentials)) = &self.0 else { return pending().await };
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            if let Some(refusal) = gatekeeper.refusal(credentials) {
                return refusal;
            }
        }
    }
}
