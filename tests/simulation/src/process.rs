//! The process of a real agent. It goes on only when the simulation says so, from one await to the next, and can be
//! killed at each. Its files are real ones.

use std::{
    path::Path,
    pin::Pin,
    sync::{Arc, atomic::Ordering, mpsc},
    task::{Context, Poll, Waker},
};

use agent::{
    Agent, Settings,
    simulated::{Call, Surroundings},
};
use anyhow::Result;
use proto::MachineId;

/// Name of the DHCP server's file.
pub(crate) const DHCP_FILE: &str = "kea.conf";

enum Stage {
    Dead,
    Idle(Box<Agent>),
    InPass(Pin<Box<dyn Future<Output = Box<Agent>>>>),
}

pub(crate) struct Process {
    settings: Settings,
    surroundings: Surroundings,
    calls: mpsc::Receiver<Call>,
    stage: Stage,
}

impl Process {
    pub(crate) fn new(id: &MachineId, dir: &Path, trials: bool) -> Result<Self> {
        let (dir, confirm) = (dir.display(), if trials { 120 } else { 0 });
        let settings = Settings::parse(&format!(
            "controller = 'http://controller'
             machine_id = '{id}'
             state_dir = '{dir}'
             [period]
             longest_backoff_secs = 120
             [hbn]
             version = '3.2.0'
             nvue_file = '{dir}/nvue.yaml'
             confirm_secs = {confirm}
             policy_dir = '{dir}'
             representor_ip = []
             steady_secs = 1
             [dhcp]
             config_file = '{dir}/{DHCP_FILE}'
             check = ['dhcp', 'check']
             reload = ['dhcp', 'reload']
             stop = ['dhcp', 'stop']"
        ))
        .map_err(anyhow::Error::msg)?;
        let (sender, calls) = mpsc::channel();
        let surroundings = Surroundings { calls: sender, disk_full: Arc::default() };
        Ok(Self { settings, surroundings, calls, stage: Stage::Dead })
    }

    pub(crate) fn is_in_pass(&self) -> bool {
        matches!(self.stage, Stage::InPass(_))
    }

    /// What it waits for, unless that was taken already.
    pub(crate) fn take_call(&self) -> Option<Call> {
        self.calls.try_recv().ok()
    }

    /// Runs until its next call or the end of the pass. A dead one is started first.
    pub(crate) fn go_on(&mut self, disk_full: bool) -> Result<()> {
        self.surroundings.disk_full.store(disk_full, Ordering::Relaxed);
        let begin = |mut agent: Box<Agent>| {
            // Otherwise the runtime would make it pause at times that no seed decides.
            Box::pin(tokio::task::unconstrained(self.surroundings.clone().around(async move {
                agent.pass().await;
                agent
            })))
        };
        let mut pass = match std::mem::replace(&mut self.stage, Stage::Dead) {
            Stage::InPass(pass) => pass,
            Stage::Idle(agent) => begin(agent),
            Stage::Dead => begin(Box::new(Agent::new(self.settings.clone())?)),
        };
        self.stage = match pass.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(agent) => Stage::Idle(agent),
            Poll::Pending => Stage::InPass(pass),
        };
        Ok(())
    }

    pub(crate) fn kill(&mut self) {
        self.stage = Stage::Dead;
        self.calls.try_iter().for_each(drop);
    }

    /// The DPU boots. The id of this machine's boot stays the same, so the agent's record of it goes instead.
    pub(crate) fn boot(&mut self) {
        self.kill();
        let _ = std::fs::remove_file(self.settings.state_dir.join("applied/boot"));
    }

    /// The DPU gets another image.
    pub(crate) fn erase(&mut self) {
        self.kill();
        let _ = std::fs::remove_dir_all(&self.settings.state_dir);
    }
}
