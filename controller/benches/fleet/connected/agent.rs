//! A DPU's agent with the timing of the real one: it polls, reports, reads its stream, and reconnects at its next poll.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use anyhow::{Context as _, Result};
use proto::{
    forge::{self, forge_client::ForgeClient},
    health::HealthProbeAlert,
};
use tonic::{Request, Streaming, metadata::AsciiMetadataValue, transport::Channel};

use super::dialer::Dialer;
use crate::agents::confirmation;

/// The real agent's limit for a call that has to connect first.
const CALL_LIMIT: Duration = Duration::from_secs(15);

/// What one agent has seen. The measurements clear a time, cause the event, and wait until it is set again.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Seen {
    /// The end of the first pass whose poll and report were answered.
    pub(super) served: Option<Instant>,
    /// The first request that returned a changed configuration.
    pub(super) changed: Option<Instant>,
    /// The first report without `PostConfigCheckWait` after such a change.
    pub(super) settled: Option<Instant>,
    pub(super) slowest_report: Duration,
}

/// What all agents have seen, in the order of the site's DPUs.
#[derive(Clone)]
pub(super) struct Log {
    seen: Arc<Mutex<Vec<Seen>>>,
    /// How often each error has ended a pass.
    failures: Arc<Mutex<BTreeMap<String, usize>>>,
}

impl Log {
    pub(super) fn new(dpus: usize) -> Self {
        Self { seen: Arc::new(Mutex::new(vec![Seen::default(); dpus])), failures: Arc::default() }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Vec<Seen>> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn failures(&self) -> MutexGuard<'_, BTreeMap<String, usize>> {
        self.failures.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// When an agent's next regular pass begins.
#[derive(Debug, Clone, Copy)]
pub(super) enum Schedule {
    /// A period after the end of the last pass, as in the real agent. Agents that waited for a busy controller stay
    /// bunched from then on, which saves it wake-ups: its CPU time depends on its past.
    FixedDelay,
    /// At whole periods after the first pass, so that the agents stay evenly spread.
    FixedRate,
}

pub(super) struct Agent {
    dialer: Dialer,
    index: usize,
    log: Log,
    /// Between two passes, and also the length of `PostConfigCheckWait`: both are 30 seconds by default.
    period: Duration,
    client: Option<ForgeClient<Channel>>,
    stream: Option<Streaming<forge::NetworkConfigNotification>>,
    running: Option<Running>,
    settles_at: Option<Instant>,
}

struct Running {
    tag: AsciiMetadataValue,
    config: forge::ManagedHostNetworkConfigResponse,
    is_stream_offered: bool,
}

impl Agent {
    pub(super) fn new(dialer: Dialer, index: usize, log: Log, period: Duration) -> Self {
        Self { dialer, index, log, period, client: None, stream: None, running: None, settles_at: None }
    }

    /// Runs from `first` on, until it is dropped.
    pub(super) async fn run(mut self, first: Instant, schedule: Schedule) {
        tokio::time::sleep_until(first.into()).await;
        loop {
            if let Err(error) = self.pass_at_any_address().await {
                *self.log.failures().entry(error.root_cause().to_string()).or_default() += 1;
            }
            let regular = match schedule {
                Schedule::FixedDelay => Instant::now() + self.period,
                Schedule::FixedRate => {
                    first + self.period.mul_f64(first.elapsed().div_duration_f64(self.period).floor() + 1.0)
                }
            };
            let due = self.settles_at.filter(|_| self.client.is_some()).map_or(regular, |at| at.min(regular));
            let _ = tokio::time::timeout_at(due.into(), self.notification()).await;
        }
    }

    async fn pass_at_any_address(&mut self) -> Result<()> {
        let mut result = Ok(());
        for _ in 0..self.dialer.addresses() {
            result =
                tokio::time::timeout(CALL_LIMIT, Box::pin(self.pass())).await.unwrap_or_else(|late| Err(late.into()));
            if result.is_ok() {
                break;
            }
            (self.client, self.stream) = (None, None);
            self.dialer.turn_to_next_address();
        }
        result
    }

    async fn pass(&mut self) -> Result<()> {
        let mut client = match self.client.take() {
            Some(client) => client,
            None => ForgeClient::new(self.dialer.channel()?),
        };
        self.poll(&mut client).await?;
        self.report(&mut client).await?;
        if self.stream.is_none()
            && let Some(running) = self.running.as_ref().filter(|it| it.is_stream_offered)
        {
            let (dpu_machine_id, config_tag) = (Some((&self.dialer.dpu).into()), running.tag.to_str()?.to_owned());
            let request = forge::NetworkConfigWatchRequest { dpu_machine_id, config_tag };
            self.stream = Some(client.watch_network_config(request).await?.into_inner());
        }
        self.log.lock()[self.index].served.get_or_insert_with(Instant::now);
        self.client = Some(client);
        Ok(())
    }

    async fn poll(&mut self, client: &mut ForgeClient<Channel>) -> Result<()> {
        let dpu_machine_id = Some((&self.dialer.dpu).into());
        let mut request = Request::new(forge::ManagedHostNetworkConfigRequest { dpu_machine_id });
        request.metadata_mut().insert(proto::READS_WALLS, AsciiMetadataValue::from_static("1"));
        if let Some(running) = &self.running {
            request.metadata_mut().insert(proto::CONFIG_TAG, running.tag.clone());
        }
        let asked = Instant::now();
        let (metadata, config, _) = client.get_managed_host_network_config(request).await?.into_parts();
        let tag = metadata.get(proto::CONFIG_TAG).context("a configuration without a tag")?.clone();
        match &self.running {
            Some(running) if running.tag == tag => return Ok(()),
            Some(running) if running.config != config => {
                self.settles_at = Some(Instant::now() + self.period);
                self.log.lock()[self.index].changed.get_or_insert(asked);
            }
            _ => {}
        }
        self.running = Some(Running { tag, config, is_stream_offered: metadata.contains_key(proto::NOTIFIES) });
        Ok(())
    }

    async fn report(&mut self, client: &mut ForgeClient<Channel>) -> Result<()> {
        let (running, began) = (self.running.as_ref().context("no configuration")?, Instant::now());
        let mut status = confirmation(&self.dialer.dpu, &running.config);
        let is_settling = self.settles_at.is_some_and(|at| began < at);
        if is_settling {
            status.dpu_health.get_or_insert_default().alerts.push(HealthProbeAlert {
                id: "PostConfigCheckWait".into(),
                message: "The configuration has just changed".into(),
                classifications: vec!["PreventAllocations".into(), "PreventHostStateChanges".into()],
                ..HealthProbeAlert::default()
            });
        }
        client.record_dpu_network_status(status).await?;
        let seen = &mut self.log.lock()[self.index];
        seen.slowest_report = seen.slowest_report.max(began.elapsed());
        if !is_settling && self.settles_at.take().is_some() {
            seen.settled.get_or_insert_with(Instant::now);
        }
        Ok(())
    }

    /// Returns at the next notification; never, if there is no stream or it ends.
    async fn notification(&mut self) {
        if let Some(stream) = &mut self.stream
            && let Ok(Some(_)) = stream.message().await
        {
            return;
        }
        self.stream = None;
        std::future::pending().await
    }
}
