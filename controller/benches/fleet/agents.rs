//! DPUs' agents as the controller sees them: each fetches its configuration and reports what it runs.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::Result;
use proto::{
    MachineId,
    forge::{self, forge_client::ForgeClient},
    health,
};
use tokio::{sync::Semaphore, task::JoinSet};
use tonic::{
    Request, Response, Status,
    metadata::AsciiMetadataValue,
    transport::{Channel, Endpoint},
};

/// Calls in flight at most at the fleet's own pace. The controller accepts 256 from one address.
const MAX_CALLS: usize = 200;

#[derive(Clone)]
pub(crate) struct Fleet {
    channels: Arc<Vec<Channel>>,
    agents: Arc<Vec<Agent>>,
}

#[derive(Clone)]
struct Agent {
    dpu: MachineId,
    /// What it reports, always the same.
    status: forge::DpuNetworkStatus,
    /// The tag of its configuration.
    tag: Option<AsciiMetadataValue>,
}

impl Agent {
    /// A request that names the configuration that it has.
    fn poll(&self) -> Request<forge::ManagedHostNetworkConfigRequest> {
        let mut request =
            Request::new(forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&self.dpu).into()) });
        if let Some(tag) = &self.tag {
            request.metadata_mut().insert(proto::CONFIG_TAG, tag.clone());
        }
        request
    }

    /// Runs a configuration, unless the answer says that it has it.
    fn take(&mut self, config: &Response<forge::ManagedHostNetworkConfigResponse>) {
        let tag = config.metadata().get(proto::CONFIG_TAG);
        if tag.is_none() || tag != self.tag.as_ref() {
            (self.status, self.tag) = (confirmation(&self.dpu, config.get_ref()), tag.cloned());
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Call {
    /// One that does nothing: what the transport costs.
    Empty,
    /// Of an agent that names the configuration that it has.
    Poll,
    /// Of one that does not.
    FullPoll,
    /// The same of an agent that could, whose answer the controller does not cache.
    UncachedPoll,
    Report,
}

/// How long calls took.
#[derive(Debug, Default)]
pub(crate) struct Latencies {
    /// Milliseconds, sorted.
    sorted: Vec<f64>,
    pub(crate) failed: usize,
}

impl Latencies {
    pub(crate) fn new(mut parts: Vec<Self>) -> Self {
        let failed = parts.iter().map(|part| part.failed).sum();
        let mut sorted: Vec<f64> = parts.iter_mut().flat_map(|part| part.sorted.drain(..)).collect();
        sorted.sort_by(f64::total_cmp);
        Self { sorted, failed }
    }

    pub(crate) fn note(&mut self, since: Instant, answer: Result<(), Status>) {
        self.sorted.push(since.elapsed().as_secs_f64() * 1e3);
        if let Err(status) = answer {
            // The first one says what is wrong.
            if self.failed == 0 {
                println!("a call failed: {status}");
            }
            self.failed += 1;
        }
    }

    /// Adds a time that was measured elsewhere.
    pub(crate) fn push(&mut self, time: Duration) {
        let millis = time.as_secs_f64() * 1e3;
        self.sorted.insert(self.sorted.partition_point(|other| *other < millis), millis);
    }

    pub(crate) fn len(&self) -> usize {
        self.sorted.len()
    }

    pub(crate) fn quantile(&self, share: f64) -> f64 {
        let index = (self.sorted.len() as f64 * share) as usize;
        self.sorted.get(index.min(self.sorted.len().saturating_sub(1))).copied().unwrap_or(f64::NAN)
    }
}

impl Fleet {
    pub(crate) async fn connect(endpoint: &Endpoint, dpus: Vec<MachineId>, connections: usize) -> Result<Self> {
        let mut channels = Vec::with_capacity(connections);
        for _ in 0..connections.max(1) {
            channels.push(endpoint.connect().await?);
        }
        let agents = dpus.into_iter().map(|dpu| Agent { dpu, status: forge::DpuNetworkStatus::default(), tag: None });
        Ok(Self { channels: Arc::new(channels), agents: Arc::new(agents.collect()) })
    }

    /// Each DPU fetches its configuration and reports that it runs it.
    pub(crate) async fn confirm(&mut self, callers: usize) -> Result<()> {
        let mut tasks = JoinSet::new();
        for caller in 0..callers {
            let (channels, agents) = (Arc::clone(&self.channels), Arc::clone(&self.agents));
            tasks.spawn(async move {
                let mut confirmed = Vec::new();
                for (index, agent) in agents.iter().enumerate().skip(caller).step_by(callers) {
                    let mut client = client(&channels, index);
                    let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&agent.dpu).into()) };
                    let config = client.get_managed_host_network_config(request).await?;
                    let tag = config.metadata().get(proto::CONFIG_TAG).cloned();
                    let status = confirmation(&agent.dpu, config.get_ref());
                    client.record_dpu_network_status(status.clone()).await?;
                    confirmed.push((index, Agent { dpu: agent.dpu.clone(), status, tag }));
                }
                Ok::<_, Status>(confirmed)
            });
        }
        let mut confirmed = Vec::new();
        while let Some(done) = tasks.join_next().await {
            confirmed.extend(done??);
        }
        confirmed.sort_by_key(|(index, _)| *index);
        self.agents = Arc::new(confirmed.into_iter().map(|(_, agent)| agent).collect());
        Ok(())
    }

    /// Opens more connections, and uses each once. They stay open as long as the result is kept.
    pub(crate) async fn more_connections(&self, endpoint: &Endpoint, connections: usize) -> Result<Self> {
        let more = Self::connect(endpoint, Vec::new(), connections).await?;
        for (index, agent) in self.agents.iter().cycle().take(connections).enumerate() {
            more.call(Call::FullPoll, index, agent).await?;
            more.call(Call::Report, index, agent).await?;
        }
        Ok(Self { agents: Arc::clone(&self.agents), ..more })
    }

    /// Uses each connection as a DPU does in a quarter of an hour, which takes it through all of its buffers.
    pub(crate) async fn age(&self, callers: usize) -> Result<()> {
        let latencies = self.in_parallel(callers, |fleet, caller, callers| async move {
            let mut latencies = Latencies::default();
            for _ in 0..30 {
                let agents = fleet.agents.iter().cycle().take(fleet.channels.len());
                for (index, agent) in agents.enumerate().skip(caller).step_by(callers) {
                    latencies.note(Instant::now(), fleet.call(Call::Poll, index, agent).await);
                    latencies.note(Instant::now(), fleet.call(Call::Report, index, agent).await);
                }
            }
            latencies
        });
        anyhow::ensure!(latencies.await?.failed == 0, "calls failed");
        Ok(())
    }

    /// One DPU after the other, from the `first` on, so many at a time.
    pub(crate) async fn as_fast_as_it_goes(
        &self,
        call: Call,
        first: usize,
        callers: usize,
        time: Duration,
    ) -> Result<Latencies> {
        let end = Instant::now() + time;
        let parts = self.in_parallel(callers, move |fleet, caller, callers| async move {
            let mut latencies = Latencies::default();
            for (index, agent) in fleet.agents.iter().enumerate().cycle().skip(first + caller).step_by(callers) {
                let began = Instant::now();
                if began > end {
                    break;
                }
                latencies.note(began, fleet.call(call, index, agent).await);
            }
            latencies
        });
        let latencies = parts.await?;
        anyhow::ensure!(latencies.failed == 0, "{} calls of {} failed", latencies.failed, latencies.len());
        Ok(latencies)
    }

    /// Each DPU polls and reports once in `every`, all spread evenly. A call counts from when it was due.
    pub(crate) async fn at_its_pace(&self, every: Duration, time: Duration) -> Result<Latencies> {
        let began = Instant::now();
        let step = every.div_f64(self.agents.len() as f64);
        self.in_parallel(MAX_CALLS, move |fleet, caller, callers| async move {
            let mut latencies = Latencies::default();
            for (turn, (index, agent)) in
                fleet.agents.iter().enumerate().cycle().enumerate().skip(caller).step_by(callers)
            {
                let due = began + step.mul_f64(turn as f64);
                if due > began + time || Instant::now() > began + 2 * time {
                    break;
                }
                tokio::time::sleep_until(due.into()).await;
                latencies.note(due, fleet.call(Call::Poll, index, agent).await);
                let reported = Instant::now();
                latencies.note(reported, fleet.call(Call::Report, index, agent).await);
            }
            latencies
        })
        .await
    }

    /// One such round, in which a DPU that is told something new confirms it. No poll waits for another DPU's report.
    /// Returns the polls, the reports, and the fleet after it.
    pub(crate) async fn follow(&self, every: Duration) -> Result<([Latencies; 2], Self)> {
        let (began, step) = (Instant::now(), every.div_f64(self.agents.len() as f64));
        let (mut passes, permits) = (JoinSet::new(), Arc::new([(); 2].map(|()| Semaphore::new(MAX_CALLS / 2))));
        for (index, agent) in self.agents.iter().enumerate() {
            let (due, mut agent) = (began + step.mul_f64(index as f64), agent.clone());
            let (fleet, permits) = (self.clone(), Arc::clone(&permits));
            tokio::time::sleep_until(due.into()).await;
            passes.spawn(async move {
                let (mut poll, mut report) = (Latencies::default(), Latencies::default());
                let permit = permits[0].acquire().await;
                let answer = client(&fleet.channels, index).get_managed_host_network_config(agent.poll()).await;
                poll.note(due, answer.map(|config| agent.take(&config)));
                drop(permit);
                let (polled, _permit) = (Instant::now(), permits[1].acquire().await);
                report.note(polled, fleet.call(Call::Report, index, &agent).await);
                (index, (agent, (poll, report)))
            });
        }
        let done = BTreeMap::from_iter(passes.join_all().await);
        let (agents, (polls, reports)): (Vec<_>, (Vec<_>, Vec<_>)) = done.into_values().unzip();
        Ok(([polls, reports].map(Latencies::new), Self { agents: Arc::new(agents), ..self.clone() }))
    }

    async fn in_parallel<W>(&self, callers: usize, work: impl Fn(Self, usize, usize) -> W) -> Result<Latencies>
    where
        W: Future<Output = Latencies> + Send + 'static,
    {
        let mut tasks = JoinSet::new();
        for caller in 0..callers {
            tasks.spawn(work(self.clone(), caller, callers));
        }
        let mut parts = Vec::new();
        while let Some(part) = tasks.join_next().await {
            parts.push(part?);
        }
        Ok(Latencies::new(parts))
    }

    async fn call(&self, call: Call, index: usize, agent: &Agent) -> Result<(), Status> {
        let mut client = client(&self.channels, index);
        match call {
            Call::Empty => client.version(forge::VersionRequest::default()).await.map(drop),
            Call::Poll | Call::FullPoll | Call::UncachedPoll => {
                let mut request = agent.poll();
                if call != Call::Poll {
                    request.metadata_mut().remove(proto::CONFIG_TAG);
                }
                if call == Call::UncachedPoll {
                    request.metadata_mut().insert(proto::READS_WALLS, AsciiMetadataValue::from_static("1"));
                }
                client.get_managed_host_network_config(request).await.map(drop)
            }
            Call::Report => client.record_dpu_network_status(agent.status.clone()).await.map(drop),
        }
    }
}

/// A DPU always uses the same connection.
fn client(channels: &[Channel], index: usize) -> ForgeClient<Channel> {
    ForgeClient::new(channels[index % channels.len()].clone())
}

/// What the agent of a healthy DPU probes, with targets.
const PROBES: [(&str, &str); 20] = [
    ("BgpDaemonEnabled", ""),
    ("BgpPeeringRouteServer", "10.180.1.1"),
    ("BgpPeeringRouteServer", "10.180.1.2"),
    ("BgpPeeringTor", "p0_if"),
    ("BgpPeeringTor", "p1_if"),
    ("BgpStats", ""),
    ("ClientCertificate", ""),
    ("ContainerExists", ""),
    ("DhcpServer", ""),
    ("DpuDiskUtilizationCheck", ""),
    ("FileExists", "etc/frr/frr.conf"),
    ("FileExists", "etc/network/interfaces"),
    ("FileIsValid", "etc/frr/frr.conf"),
    ("FileIsValid", "etc/network/interfaces"),
    ("Ifreload", ""),
    ("RestrictedMode", ""),
    ("ServiceRunning", "frr"),
    ("ServiceRunning", "nl2doca"),
    ("ServiceRunning", "rsyslog"),
    ("SupervisorctlStatus", ""),
];

/// A healthy report of what a DPU was told to run.
pub(crate) fn confirmation(
    dpu: &MachineId,
    config: &forge::ManagedHostNetworkConfigResponse,
) -> forge::DpuNetworkStatus {
    let passed = |(id, target): (&str, &str)| health::HealthProbeSuccess {
        id: id.into(),
        target: (!target.is_empty()).then(|| target.into()),
    };
    forge::DpuNetworkStatus {
        dpu_agent_version: Some("1.0.0".into()),
        dpu_health: Some(health::HealthReport { successes: PROBES.map(passed).into(), ..Default::default() }),
        ..testbed::acknowledgement(dpu, config)
    }
}
