//! Listens for a quarantine, an isolation or another change while the agent is busy with something else.

use std::{future::pending, time::Duration};

use proto::MachineId;
use tonic::{Code, client::Grpc, transport::Channel};

use super::{
    connection::bounded,
    fetch::{Response, network_config, request_of},
    subscription::Subscription,
};
use crate::state::{Digest, Intent, Versions, is_quarantine};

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
    /// That came with the word that this DPU is fenced.
    pub(super) is_fenced: bool,
}

impl Sentry {
    /// Returns when the controller wants the host cut off. Cancel safe.
    pub(crate) async fn alarm(&mut self) {
        loop {
            self.await_news().await;
            self.poll().await;
            if self.heard.is_some() {
                return;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Returns when the controller wants anything but the intent with the digest `known`. Cancel safe.
    pub(crate) async fn change(&mut self, known: &Digest) {
        // The first poll finds what has changed during the last pass.
        while self.poll().await.is_none_or(|wanted| wanted.digest() == *known) {
            self.heard = None;
            tokio::time::sleep(PAUSE).await;
            self.await_news().await;
        }
    }

    /// Waits for a notification, or for a period while there is no stream.
    async fn await_news(&mut self) {
        if self.client.is_none() {
            return pending().await;
        }
        if !self.subscription.overhear().await {
            tokio::time::sleep(self.period.max(4 * PAUSE)).await;
        }
    }

    /// Returns what the controller wants, unless the call fails. A cut-off is also kept as `heard`.
    async fn poll(&mut self) -> Option<Intent> {
        let Some(client) = self.client.clone() else { return pending().await };
        let call = network_config(client, request_of(&self.id, self.runs.as_ref()));
        match bounded(self.call_limit, call).await {
            Ok(response) => {
                self.is_fenced = response.metadata().contains_key(proto::FENCED);
                let config = Box::new(response.into_inner());
                if is_quarantine(&config) {
                    self.heard = Some(Response::Config(config.clone()));
                }
                Some(Intent::config(config))
            }
            Err(status) if status.code() == Code::NotFound => {
                if self.isolates_at_once {
                    self.heard = Some(Response::NotFound);
                }
                Some(Intent::Isolated { last: None })
            }
            Err(_) => None,
        }
    }
}
