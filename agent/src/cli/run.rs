//! `dpu-agent run`: the daemon, with its signals, log and service manager.

use std::{
    os::unix::process::CommandExt as _,
    process::ExitCode,
    time::{Duration, Instant},
};

use agent::{Agent, Program, Settings, StateDirLock, render::DhcpServer};
use anyhow::{Context as _, ensure};
use sd_notify::NotifyState;
use tokio::signal::unix::{SignalKind, signal};

/// Longest time between two passes of a build on trial.
const TRIAL_PERIOD: Duration = Duration::from_secs(5);

/// Runs until SIGTERM or SIGINT. SIGHUP starts the next pass at once.
pub(crate) fn run(mut settings: Settings) -> anyhow::Result<ExitCode> {
    settings.log.start()?;
    settings.rpc.notifications &= !Program::is_on_trial();
    let _lock = (!Program::is_on_trial()).then(|| lock(&settings)).transpose()?;
    let program = Program::start(&settings).context("the agent cannot read its own program")?;
    // Host names are resolved on a separate thread, which ends soon after.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .max_blocking_threads(1)
        .thread_keep_alive(Duration::from_millis(100))
        .build()?;
    runtime.block_on(passes(settings, program))
}

fn lock(settings: &Settings) -> anyhow::Result<StateDirLock> {
    let state_dir = settings.state_dir.display();
    StateDirLock::take(&settings.state_dir)
        .with_context(|| format!("cannot use the state directory {state_dir}"))?
        .with_context(|| format!("another dpu-agent runs with the state directory {state_dir}"))
}

/// Runs passes until a signal ends the daemon.
async fn passes(settings: Settings, program: Program) -> anyhow::Result<ExitCode> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut sighup = signal(SignalKind::hangup())?;
    tracing::info!(
        "dpu-agent {} for {} at {}",
        env!("CARGO_PKG_VERSION"),
        settings.machine_id,
        settings.controller.join(", ")
    );
    if settings.dhcp.server == DhcpServer::Kea && settings.dhcp.kea_hooks.is_none() {
        tracing::info!("without `dhcp.kea_hooks` Kea knows the host by its MAC address, not by its port");
    }
    let trial_end = Instant::now() + settings.updates.trial;
    let mut agent = Agent::new(settings)?.run_by(program).keeping_former();
    notify(&[NotifyState::Ready]);
    loop {
        // A signal during a pass waits for its end, so that no change is left half-way.
        let mut pass = agent.pass().await;
        // Only here: a pass that hangs must not look alive.
        notify(&[NotifyState::Watchdog]);
        if Program::is_on_trial() {
            if agent.has_reported() {
                return Ok(Program::HAS_REPORTED.into());
            }
            // Its parent may be gone.
            ensure!(Instant::now() < trial_end, "the trial is over, and the controller has taken no report");
            pass.next_in = pass.next_in.min(TRIAL_PERIOD);
        } else {
            tokio::select! {
                biased;
                _ = terminate.recv() => break,
                _ = interrupt.recv() => break,
                successor = agent.upgrade(&mut pass) => if let Some(mut successor) = successor {
                    return Err(successor.exec()).context("the next build of the agent cannot be started");
                },
            }
        }
        tokio::select! {
            biased;
            _ = terminate.recv() => break,
            _ = interrupt.recv() => break,
            _ = sighup.recv() => {
                tracing::info!("SIGHUP: the next pass comes now");
                agent.retry_now();
            }
            () = agent.wait(pass) => (),
        }
    }
    notify(&[NotifyState::Stopping]);
    agent.stop();
    tracing::info!("stopped; the DPU keeps running its configuration");
    Ok(ExitCode::SUCCESS)
}

/// Notifies systemd, if it listens.
fn notify(state: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(state) {
        tracing::debug!("systemd cannot be notified: {error}");
    }
}
