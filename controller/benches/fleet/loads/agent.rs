//! A DPU's agent that polls and reports at its pace, and at once when it is notified.

use std::time::{Duration, Instant};

use proto::{
    MachineId,
    forge::{self, forge_client::ForgeClient},
};
use tokio::{sync::watch, time::timeout_at};
use tonic::{Request, Status, Streaming, metadata::AsciiMetadataValue, transport::Channel};

use super::{encoded::EncodedCall, tally::Tally};
use crate::agents::confirmation;

/// The real agent gives a call up after this time.
const CALL_LIMIT: Duration = Duration::from_secs(10);

pub(super) struct Agent {
    dpu: MachineId,
    channel: Channel,
    tally: Tally,
    /// Whether its configuration has a quarantine.
    pub(super) is_quarantined: watch::Sender<bool>,
    tag: Option<AsciiMetadataValue>,
    report: Option<EncodedCall>,
    stream: Option<Box<Streaming<forge::NetworkConfigNotification>>>,
}

/// When an agent calls by itself.
#[derive(Clone, Copy)]
pub(super) struct Pace {
    pub(super) first: Instant,
    pub(super) between_reports: Duration,
    /// An agent with more than one is part of the sample.
    pub(super) polls_per_report: u32,
}

impl Agent {
    pub(super) fn new(dpu: MachineId, channel: Channel, tally: Tally) -> Self {
        Self { dpu, channel, tally, is_quarantined: watch::Sender::new(false), tag: None, report: None, stream: None }
    }

    /// Runs until it is dropped. A regular poll counts from when it was due.
    pub(super) async fn run(mut self, pace: Pace) {
        let is_sampled = pace.polls_per_report > 1;
        let mut idle_since = pace.first;
        for turn in 0..u32::MAX {
            let due = pace.first + pace.between_reports * turn / pace.polls_per_report;
            // The real agent does not make up for a turn that it has missed. The sample does, so that a slow answer counts
            // for each poll that it has delayed.
            if due < idle_since && !is_sampled {
                continue;
            }
            while timeout_at(due.into(), self.notification()).await.is_ok() {
                Box::pin(self.poll(Instant::now(), false)).await;
                Box::pin(self.report()).await;
            }
            let has_changed = Box::pin(self.poll(due, is_sampled)).await;
            if has_changed || turn.is_multiple_of(pace.polls_per_report) {
                Box::pin(self.report()).await;
            }
            if self.stream.is_none() {
                Box::pin(self.watch()).await;
            }
            idle_since = Instant::now();
        }
    }

    /// Returns true if it has got another configuration.
    async fn poll(&mut self, due: Instant, is_sampled: bool) -> bool {
        let mut request =
            Request::new(forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&self.dpu).into()) });
        request.metadata_mut().insert(proto::READS_WALLS, AsciiMetadataValue::from_static("1"));
        if let Some(tag) = &self.tag {
            request.metadata_mut().insert(proto::CONFIG_TAG, tag.clone());
        }
        if is_sampled {
            self.tally.lock().lateness.note(due, Ok(()));
        }
        let answer = in_time(ForgeClient::new(self.channel.clone()).get_managed_host_network_config(request)).await;
        let result = answer.as_ref().map(|_| ()).map_err(Status::clone);
        if is_sampled {
            self.tally.lock().sampled_polls.note(due, result);
        } else {
            self.tally.lock().other_polls.note(due, result);
        }
        let Ok(answer) = answer else { return false };
        let tag = answer.metadata().get(proto::CONFIG_TAG);
        if tag == self.tag.as_ref() {
            return false;
        }
        self.tag = tag.cloned();
        let config = answer.get_ref();
        let is_quarantined = config.managed_host_config.as_ref().is_some_and(|host| host.quarantine_state.is_some());
        self.is_quarantined.send_replace(is_quarantined);
        self.report = Some(EncodedCall::new("/forge.Forge/RecordDpuNetworkStatus", &confirmation(&self.dpu, config)));
        true
    }

    async fn report(&mut self) {
        let Some(report) = &self.report else { return };
        let began = Instant::now();
        let answer = in_time(report.send(&self.channel, None)).await;
        self.tally.lock().reports.note(began, answer);
    }

    async fn watch(&mut self) {
        let Some(Ok(tag)) = self.tag.as_ref().map(AsciiMetadataValue::to_str) else { return };
        let request =
            forge::NetworkConfigWatchRequest { dpu_machine_id: Some((&self.dpu).into()), config_tag: tag.to_owned() };
        match in_time(ForgeClient::new(self.channel.clone()).watch_network_config(request)).await {
            Ok(stream) => self.stream = Some(Box::new(stream.into_inner())),
            Err(_) => self.tally.lock().lost_streams += 1,
        }
    }

    /// Never returns if there is no stream, or if that ends.
    async fn notification(&mut self) {
        if let Some(stream) = &mut self.stream {
            if let Ok(Some(_)) = stream.message().await {
                return;
            }
            self.stream = None;
            self.tally.lock().lost_streams += 1;
        }
        std::future::pending().await
    }
}

async fn in_time<T>(call: impl Future<Output = Result<T, Status>>) -> Result<T, Status> {
    tokio::time::timeout(CALL_LIMIT, call).await.map_err(|_| Status::deadline_exceeded("the agent has given up"))?
}
