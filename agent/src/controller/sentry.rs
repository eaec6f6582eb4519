//! Listens for a quarantine or an isolation while the agent is busy with something else.

use std::{future::pending, time::Duration};

use proto::MachineId;
use tonic::{Code, client::Grpc, transport::Channel};

use super::{
    connection::bounded,
    fetch::{Response, network_config, request_of},
    subscription::Subscription,
};
use crate::state::{Versions, is_quarantine};

/// Least time between two of its polls.
const PAUSE: Duration = Duration::from_millis(250);

/// Has the stream of notifications until it is [relieved](super::Site::relieve).
pub(crate) struct Sentry {
    pub(super) subscription: Subscription,
    /// `None` if it has nothing to listen for.
    pub(super) client: Option<Grpc<Channel>>,
    pub(super) id: MachineId,
    pub(super) runs: Option<Versions>,
    pub(super) call_limit: Duration,
    /// Time between its polls while there is no stream.
    pub(super) period: Duration,
    /// One more `NotFound` isolates the host.
    pub(super) isolates_at_once: bool,
    pub(super) heard: Option<Response>,
}

impl Sentry {
    /// Returns when the controller wants the host cut off. Cancel safe.
    pub(crate) async fn alarm(&mut self) {
        let Some(client) = &self.client else { return pending().await };
        loop {
            if !self.subscription.overhear().await {
                tokio::time::sleep(self.period.max(4 * PAUSE)).await;
            }
            let poll = network_config(client.clone(), request_of(&self.id, self.runs.as_ref()));
            self.heard = match bounded(self.call_limit, poll).await.map(tonic::Response::into_inner) {
                Ok(config) => is_quarantine(&config).then(|| Response::Config(Box::new(config))),
                Err(status) => (status.code() == Code::NotFound && self.isolates_at_once).then_some(Response::NotFound),
            };
            if self.heard.is_some() {
                return;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }
}
