//! Runs a new build as a child until it has reported, and makes it the current one.

use std::{
    env, io,
    process::{Command, ExitStatus},
    time::Duration,
};

use super::{Program, Successor};
use crate::{
    Settings,
    hbn::run,
    render::DhcpServer,
    state::{Build, Builds},
};

/// Set for a build on trial.
const ON_TRIAL: &str = "DPU_AGENT_ON_TRIAL";
/// A program exits with this status if it does not know a command.
const USAGE_ERROR: i32 = 2;

impl Program {
    /// How a build on trial ends once it has reported. No program that is not an agent does so by chance.
    pub const HAS_REPORTED: u8 = 83;

    /// Whether this process is a build on trial. Its parent has the lock of the state directory, and the stream.
    #[must_use]
    pub fn is_on_trial() -> bool {
        env::var_os(ON_TRIAL).is_some()
    }

    /// Returns the command of the successor, once that has reported and is recorded as the current build.
    pub(crate) async fn try_out(&mut self, next: &Successor, settings: &Settings) -> Option<Command> {
        let (build, state_dir, limit) = (&next.build, &settings.state_dir, settings.updates.trial);
        if settings.dhcp.server == DhcpServer::Builtin && self.lacks_dhcp_server(build, settings).await {
            let reason = "it has no DHCP server, and this DPU's settings use the built-in one".to_owned();
            self.give_up(build, reason, state_dir);
            return None;
        }
        tracing::info!("build {} of the agent is on trial", build.digest.short());
        let mut child = tokio::process::Command::from(self.command(&build.digest, state_dir));
        child.env(ON_TRIAL, "1").env_remove("NOTIFY_SOCKET").kill_on_drop(true);
        let swapped = match run_child(&mut child, limit).await {
            Some(Ok(status)) if status.code() == Some(Self::HAS_REPORTED.into()) => self
                .after_swap(build, Builds::read(state_dir))
                .write(state_dir)
                .map_err(|error| format!("it cannot be recorded in the state directory: {error}")),
            Some(Ok(status)) => Err(format!("it has ended without a report ({status})")),
            Some(Err(error)) => Err(format!("it cannot be started: {error}")),
            None => Err(format!("it has not reported within {} s", limit.as_secs_f32())),
        };
        swapped.map_err(|reason| self.give_up(build, reason, state_dir)).ok()?;
        Some(self.command(&build.digest, state_dir))
    }

    /// Returns true if a build starts, and does not know the server's command. Releases up to 0.6.0 do not.
    async fn lacks_dhcp_server(&self, build: &Build, settings: &Settings) -> bool {
        let program = self.path_of(&build.digest, &settings.state_dir).display().to_string();
        let asked = run(&[program], &["dhcp-server", "--help"], settings.hbn.command_timeout).await;
        // The trial finds a better reason for a build that fails in another way.
        asked.is_ok_and(|output| output.status.code() == Some(USAGE_ERROR))
    }

    /// Returns the record in which `build` is the current one.
    fn after_swap(&self, build: &Build, before: Builds) -> Builds {
        if build.digest == self.installed {
            return Builds::default();
        }
        // A build that is itself on probation is no way back.
        let previous = if self.probation.is_some() { before.previous } else { before.current };
        let previous = previous.filter(|previous| previous.digest != build.digest);
        Builds { current: Some(build.clone()), previous, starts: 1, failed: None }
    }
}

/// Returns how the child has ended, or `None` if it has not ended within `limit`.
async fn run_child(child: &mut tokio::process::Command, limit: Duration) -> Option<io::Result<ExitStatus>> {
    #[cfg(feature = "simulated")]
    if crate::simulated::is_on() {
        return crate::simulated::trial(child.as_std().get_program().into(), limit).await.map(Ok);
    }
    tokio::time::timeout(limit, child.status()).await.ok()
}
