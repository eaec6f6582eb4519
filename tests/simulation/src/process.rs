//! The process of a real agent. It goes on only when the simulation says so, from one await to the next, and can be
//! killed at each. Its files are real ones.
//!
//! The agent's own code downloads a build, judges its trial, records the swap and counts its starts. Only the execution
//! is a model: where a program would be started, another real agent is made, with the flaw that the file describes.

use std::{
    fs,
    os::unix::process::ExitStatusExt as _,
    path::{Path, PathBuf},
    pin::Pin,
    process::ExitStatus,
    sync::{Arc, atomic::Ordering, mpsc},
    task::{Context, Poll, Waker},
    time::Duration,
};

use agent::{
    Agent, Program, Settings,
    render::Environment,
    simulated::{Call, Surroundings, UpgradeCall, with_upgrades},
};
use anyhow::{Result, bail};
use proto::MachineId;
use tokio::sync::oneshot;

use crate::world::builds::{Build, Flaw};

/// Name of the DHCP server's file.
pub(crate) const DHCP_FILE: &str = "kea.conf";

/// A build that crashes ends with this code.
const PANIC: u8 = 101;
/// By the manual, a build is given up after three starts. This is well beyond that.
const MAX_CRASHES: u32 = 10;

enum Stage {
    Dead,
    Idle(Box<Agent>),
    InPass(Pin<Box<dyn Future<Output = AfterPass>>>),
    /// A build on trial does nothing, and does not end.
    Hanging,
}

enum AfterPass {
    GoesOn(Box<Agent>),
    /// The program in this file takes the place of the process.
    Replaced(PathBuf),
}

/// An agent waits for the build that it runs as its child.
struct Trial {
    parent: Stage,
    until: Duration,
    ended: oneshot::Sender<ExitStatus>,
}

pub(crate) struct Process {
    settings: Settings,
    surroundings: Surroundings,
    calls: mpsc::Receiver<Call>,
    upgrade_sender: mpsc::Sender<UpgradeCall>,
    upgrade_calls: mpsc::Receiver<UpgradeCall>,
    /// During a trial, this is the child's stage.
    stage: Stage,
    trial: Option<Trial>,
    /// The number of the DPU's host.
    host: usize,
    installed: PathBuf,
    build: Build,
}

impl Process {
    pub(crate) fn new(id: &MachineId, host: usize, dir: &Path, trials: bool) -> Result<Self> {
        let installed = dir.with_extension("installed");
        fs::write(&installed, Build::INSTALLED.content()?)?;
        let (dir, confirm) = (dir.display(), if trials { 120 } else { 0 });
        let settings = Settings::parse(&format!(
            "controller = 'http://controller'
             machine_id = '{id}'
             state_dir = '{dir}'
             [period]
             longest_backoff_secs = 120
             [hbn]
             version = '3.2.0'
             root_dir = '{dir}'
             nvue_file = 'nvue.yaml'
             confirm_secs = {confirm}
             policy_dir = '/'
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
        let (upgrade_sender, upgrade_calls) = mpsc::channel();
        Ok(Self {
            settings,
            surroundings,
            calls,
            upgrade_sender,
            upgrade_calls,
            stage: Stage::Dead,
            trial: None,
            host,
            installed,
            build: Build::INSTALLED,
        })
    }

    /// Returns the build that runs, or ran last. One on trial does not count.
    pub(crate) fn build(&self) -> Build {
        self.build
    }

    /// Whether it runs a build that reaches no controller.
    pub(crate) fn is_silent(&self) -> bool {
        self.build.flaw_on(self.host) == Some(Flaw::SilentAfterTrial)
    }

    pub(crate) fn environment(&self) -> Environment {
        self.settings.environment()
    }

    pub(crate) fn is_on_trial(&self) -> bool {
        self.trial.is_some()
    }

    pub(crate) fn hangs(&self) -> bool {
        matches!(self.stage, Stage::Hanging)
    }

    pub(crate) fn is_in_pass(&self) -> bool {
        matches!(self.stage, Stage::InPass(_) | Stage::Hanging)
    }

    /// What it waits for, unless that was taken already.
    pub(crate) fn take_call(&self) -> Option<Call> {
        self.calls.try_recv().ok()
    }

    pub(crate) fn take_upgrade_call(&self) -> Option<UpgradeCall> {
        self.upgrade_calls.try_recv().ok()
    }

    /// Runs until its next call or the end of the pass. A dead one is started first.
    pub(crate) fn go_on(&mut self, disk_full: bool) -> Result<()> {
        self.surroundings.disk_full.store(disk_full, Ordering::Relaxed);
        let mut pass = match std::mem::replace(&mut self.stage, Stage::Dead) {
            Stage::InPass(pass) => pass,
            Stage::Idle(agent) => self.begin_pass(agent),
            Stage::Dead => {
                let agent = self.start(self.program_at_start()?)?;
                self.begin_pass(agent)
            }
            Stage::Hanging => {
                self.stage = Stage::Hanging;
                return Ok(());
            }
        };
        self.stage = match pass.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(AfterPass::GoesOn(agent)) => Stage::Idle(agent),
            Poll::Ready(AfterPass::Replaced(program)) => {
                let agent = self.start(program)?;
                Stage::InPass(self.begin_pass(agent))
            }
            Poll::Pending => Stage::InPass(pass),
        };
        Ok(())
    }

    /// Returns one turn of the loop of `dpu-agent run`.
    fn begin_pass(&self, mut agent: Box<Agent>) -> Pin<Box<dyn Future<Output = AfterPass>>> {
        let is_on_trial = self.is_on_trial();
        let turn = Box::pin(async move {
            let mut pass = agent.pass().await;
            if !is_on_trial && let Some(successor) = agent.upgrade(&mut pass).await {
                return AfterPass::Replaced(successor.get_program().into());
            }
            AfterPass::GoesOn(agent)
        });
        let turn = self.surroundings.clone().around(with_upgrades(self.upgrade_sender.clone(), turn));
        // Otherwise the runtime would make it pause at times that no seed decides.
        Box::pin(tokio::task::unconstrained(turn))
    }

    /// The service manager starts the installed program. Returns the file of the one that runs then.
    fn program_at_start(&self) -> Result<PathBuf> {
        let installed = Program::simulated(&self.installed, &self.installed, &self.settings)?;
        Ok(installed.simulate_hand_over(&self.settings).unwrap_or_else(|| self.installed.clone()))
    }

    /// Starts a program. After each crash, the service manager starts the installed one again.
    fn start(&mut self, mut program: PathBuf) -> Result<Box<Agent>> {
        for _ in 0..MAX_CRASHES {
            self.build = Build::read(&program)?;
            if self.build.flaw_on(self.host) != Some(Flaw::CrashesAfterTrial) {
                return self.agent_of(&program);
            }
            program = self.program_at_start()?;
        }
        bail!("a build of the agent has crashed {MAX_CRASHES} times, and is not given up")
    }

    fn agent_of(&self, program: &Path) -> Result<Box<Agent>> {
        let program = Program::simulated(program, &self.installed, &self.settings)?;
        Ok(Box::new(Agent::new(self.settings.clone())?.run_by(program)))
    }

    /// Starts a program as the child of the agent, which waits for its end.
    pub(crate) fn begin_trial(
        &mut self,
        program: &Path,
        until: Duration,
        ended: oneshot::Sender<ExitStatus>,
    ) -> Result<()> {
        let child = match Build::read(program)?.flaw_on(self.host) {
            Some(Flaw::Crashes) => {
                let _ = ended.send(exit_status(PANIC));
                return Ok(());
            }
            Some(Flaw::Hangs) => Stage::Hanging,
            Some(Flaw::CrashesAfterTrial | Flaw::SilentAfterTrial) | None => Stage::Idle(self.agent_of(program)?),
        };
        self.trial = Some(Trial { parent: std::mem::replace(&mut self.stage, child), until, ended });
        Ok(())
    }

    /// Lets the parent go on if its child has reported, or the time is up.
    pub(crate) fn end_trial_if_due(&mut self, now: Duration) {
        let has_reported = matches!(&self.stage, Stage::Idle(child) if child.has_reported());
        let Some(trial) = self.trial.take_if(|trial| has_reported || now >= trial.until) else { return };
        self.kill();
        self.stage = trial.parent;
        if has_reported {
            let _ = trial.ended.send(exit_status(Program::HAS_REPORTED));
        }
    }

    /// Does what SIGHUP does to an agent between two passes.
    pub(crate) fn reload(&mut self) {
        if let Stage::Idle(agent) = &mut self.stage {
            agent.retry_now();
        }
    }

    pub(crate) fn kill(&mut self) {
        self.stage = Stage::Dead;
        self.trial = None;
        self.calls.try_iter().for_each(drop);
        self.upgrade_calls.try_iter().for_each(drop);
    }

    /// The DPU gets another image.
    pub(crate) fn erase(&mut self) {
        self.kill();
        self.build = Build::INSTALLED;
        let _ = fs::remove_dir_all(&self.settings.state_dir);
    }
}

/// Returns the status of a process that has exited with this code, which Linux keeps in the second byte.
fn exit_status(code: u8) -> ExitStatus {
    ExitStatus::from_raw(i32::from(code) << u8::BITS)
}
