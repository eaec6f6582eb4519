//! Simulated DPUs: the real agent, whose commands go to an [`Hbn`] in memory and whose calls go to a controller.

use std::{
    future::poll_fn,
    path::{Path, PathBuf},
    pin::pin,
    rc::Rc,
    sync::{Arc, mpsc},
    task::Poll,
    time::{Duration, Instant},
};

use agent::{
    Agent, Settings,
    simulated::{Call, Surroundings},
};
use anyhow::{Context as _, Result};
use proto::{
    MachineId,
    forge::{VersionRequest, forge_client::ForgeClient},
    site::{ListDpusRequest, site_client::SiteClient},
};
use tokio::{
    sync::Semaphore,
    task::{JoinSet, LocalSet},
    time::sleep,
};
use tonic::{Code, transport::Channel};

use crate::{
    boot_relay::announce_boot_relay,
    hbn::{CommandEffect, Hbn},
};

/// Passes that run at the same time on one thread. With more, calls would time out while they wait for the thread.
const PASSES_AT_ONCE: usize = 8;
/// Time limit for a call to the controller.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval at which a pass is polled that waits for something else than a command or the controller.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Name of the DHCP server's file.
const DHCP_FILE: &str = "kea.conf";

/// A simulated DPU. One that the site does not know is on a shelf: after its agent has isolated the host, it stays off
/// until the site lists it.
#[derive(Debug, Clone)]
pub struct SimDpu {
    /// Its machine id.
    pub id: MachineId,
    /// Directory for the files of its agent, which is created.
    pub directory: PathBuf,
    /// Its uplink p0 is down while this file exists.
    pub uplink_down: PathBuf,
    /// Time between two passes of its agent.
    pub interval: Duration,
    /// It starts on the shelf.
    pub is_spare: bool,
}

/// Runs the agents of DPUs on this thread until `stop` is ready. `controller` is a URL. The thread must not be a worker
/// of a runtime.
///
/// # Errors
/// If an agent cannot start.
pub fn run_dpus(dpus: Vec<SimDpu>, controller: &str, stop: impl Future<Output = ()>) -> Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    LocalSet::new().block_on(&runtime, async {
        let (mut agents, turns) = (JoinSet::new(), Rc::new(Semaphore::new(PASSES_AT_ONCE)));
        for dpu in dpus {
            agents.spawn_local(dpu.run(controller.to_owned(), Rc::clone(&turns)));
        }
        tokio::select! {
            () = stop => Ok(()),
            Some(ended) = agents.join_next() => ended.context("a simulated DPU failed")?,
        }
    })
}

impl SimDpu {
    /// Returns the file in a DPU's directory that stops its agent while it exists, as the loss of its host's power does.
    #[must_use]
    pub fn host_is_off(directory: &Path) -> PathBuf {
        directory.join("host-is-off")
    }

    async fn run(self, controller: String, turns: Rc<Semaphore>) -> Result<()> {
        let mut agent = Agent::new(self.settings(&controller)?)?;
        let (sender, calls) = mpsc::channel();
        let surroundings = Surroundings { calls: sender, disk_full: Arc::default() };
        let channel = Channel::from_shared(controller)?.timeout(CALL_TIMEOUT).connect_lazy();
        let mut environment = Environment {
            forge: ForgeClient::new(channel.clone()),
            is_unknown: self.is_spare,
            hbn: Hbn::new(self.directory.join(DHCP_FILE), true),
            started: Instant::now(),
        };
        loop {
            while environment.is_unknown && !self.is_listed(&channel).await {
                sleep(self.interval).await;
            }
            while Self::host_is_off(&self.directory).exists() {
                sleep(self.interval).await;
            }
            let turn = turns.acquire().await?;
            environment.hbn.down_until[0] = if self.uplink_down.exists() { Duration::MAX } else { Duration::ZERO };
            let mut pass = pin!(surroundings.clone().around(agent.pass()));
            let next_in = loop {
                if let Poll::Ready(done) = poll_fn(|context| Poll::Ready(pass.as_mut().poll(context))).await {
                    break done.next_in;
                }
                match calls.try_recv() {
                    Ok(call) => environment.answer(call).await,
                    Err(_) => sleep(POLL_INTERVAL).await,
                }
            };
            drop(turn);
            sleep(next_in).await;
        }
    }

    async fn is_listed(&self, controller: &Channel) -> bool {
        let request = ListDpusRequest { host: self.id.to_string(), ..Default::default() };
        let listed = SiteClient::new(controller.clone()).list_dpus(request).await;
        listed.is_ok_and(|listed| listed.get_ref().dpus.iter().any(|dpu| dpu.machine_id == self.id.as_str()))
    }

    fn settings(&self, controller: &str) -> Result<Settings> {
        let mut settings = Settings::parse(&format!(
            "controller = '{controller}'
             machine_id = '{}'
             tls.renew = false
             period.post_config_check_secs = 1
             period.longest_backoff_secs = 10
             hbn.version = '3.2.0'
             hbn.representor_ip = []
             hbn.steady_secs = 0
             dhcp.reload = ['dhcp', 'reload']
             dhcp.stop = ['dhcp', 'stop']",
            self.id
        ))
        .map_err(anyhow::Error::msg)?;
        let directory = std::path::absolute(&self.directory)?;
        settings.period.pass = self.interval;
        settings.hbn.root_dir.clone_from(&directory);
        settings.hbn.nvue_file = "nvue.yaml".into();
        settings.dhcp.config_file = directory.join(DHCP_FILE);
        settings.hbn.policy_dir = "/".into();
        settings.state_dir = directory;
        Ok(settings)
    }
}

/// What an agent talks to.
struct Environment {
    forge: ForgeClient<Channel>,
    /// The site did not know the DPU when it last asked.
    is_unknown: bool,
    hbn: Hbn<String>,
    started: Instant,
}

impl Environment {
    /// An agent that has stopped waiting gets no answer.
    async fn answer(&mut self, call: Call) {
        match call {
            Call::Command(words, to) => {
                let words: Vec<&str> = words.iter().map(String::as_str).collect();
                let output = self.hbn.run(&words, CommandEffect::All, self.started.elapsed());
                let _ = to.send(output.unwrap_or_else(|error| (1, format!("Error: {error:#}\n"))));
            }
            Call::Fetch(request, to) => {
                let answer = self.forge.get_managed_host_network_config(request).await;
                self.is_unknown = answer.as_ref().is_err_and(|status| status.code() == Code::NotFound);
                let _ = to.send(answer);
            }
            Call::Report(mut report, to) => {
                announce_boot_relay(&mut report);
                let _ = to.send(self.forge.record_dpu_network_status(*report).await);
            }
            Call::Version(to) => drop(to.send(self.forge.version(VersionRequest::default()).await)),
            Call::Sleep(time, to) => {
                sleep(time).await;
                let _ = to.send(());
            }
        }
    }
}
