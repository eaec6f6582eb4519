//! The agent's own program: the installed one, or a build that the controller has sent.
//!
//! The service manager always starts the installed program, which [hands over](Program::start) to the current build.
//! A new build has a `trial` as a child, takes the process's place, and is then on `probation`. After each pass, `review`
//! lets it give way if it has fallen silent. The installed program counts its starts, and so finds one that keeps ending.

mod download;
mod probation;
mod review;
#[cfg(feature = "simulated")]
mod simulated;
mod status;
mod trial;

use std::{
    env,
    ffi::OsStr,
    io,
    os::unix::{ffi::OsStrExt as _, process::CommandExt as _},
    path::{Path, PathBuf},
    process::Command,
};

use proto::forge::{ManagedHostNetworkConfigResponse, RunningSoftware};

use crate::{
    Settings,
    controller::Retry,
    state::{Build, Builds, Digest, FailedBuild, Intent},
};
use probation::Probation;
pub use status::ProgramStatus;

/// What a program tells its successor: the successor's digest, and the installed program's digest and path.
const BUILD: &str = "DPU_AGENT_BUILD";
const INSTALLED_BUILD: &str = "DPU_AGENT_INSTALLED_BUILD";
const INSTALLED_PATH: &str = "DPU_AGENT_INSTALLED_PATH";
/// This variable has the installed program's arguments, one a line. A build may be a script that changes its own.
const ARGUMENTS: &str = "DPU_AGENT_ARGUMENTS";

/// A build is given up after so many starts on probation, or so many in a row without ending a pass.
const MAX_STARTS: u32 = 3;

/// The program that this process runs.
pub struct Program {
    digest: Digest,
    installed: Digest,
    installed_path: PathBuf,
    /// The controller has last named this program, which is not the running one.
    wanted: Option<Successor>,
    failed: Option<FailedBuild>,
    /// Its start is still counted against it.
    is_starting: bool,
    probation: Option<Probation>,
    /// This is not the first start that counts against the build.
    has_crashed: bool,
    downloads: Retry<Digest>,
}

/// A program to run next.
#[derive(Debug, Clone)]
pub(crate) struct Successor {
    build: Build,
    parts: u32,
    /// This is the digest of the intent that names it.
    pub(crate) named_in: Digest,
}

impl Program {
    /// The program of this process. If that is the installed one, the current build takes the process's place, and this
    /// does not return. It has to hold the lock of the state directory, unless it [is on trial](Self::is_on_trial).
    ///
    /// # Errors
    /// If the program cannot read itself.
    pub fn start(settings: &Settings) -> io::Result<Self> {
        let named = |name| env::var(name).ok().and_then(|text| Digest::parse(&text));
        let inherited = named(BUILD).zip(named(INSTALLED_BUILD)).zip(env::var_os(INSTALLED_PATH));
        let is_installed = inherited.is_none();
        let ((digest, installed), installed_path) = match inherited {
            Some(inherited) => inherited,
            None => {
                let own = Digest::of_file(Path::new("/proc/self/exe"))?;
                ((own.clone(), own), env::current_exe()?.into())
            }
        };
        let mut program = Self::new(digest, installed, installed_path.into(), settings);
        program.is_starting = !is_installed;
        if is_installed {
            let name = format!("{} ({})", env!("CARGO_PKG_VERSION"), program.installed.short());
            if let Err(error) = Builds::record_installed(&settings.state_dir, &name) {
                tracing::warn!("the installed agent cannot be recorded in the state directory: {error}");
            }
            program.hand_over(settings, |mut command| Err(command.exec()));
        }
        program.failed = Builds::read(&settings.state_dir).failed;
        Ok(program)
    }

    fn new(digest: Digest, installed: Digest, installed_path: PathBuf, settings: &Settings) -> Self {
        let downloads = Retry::new(settings.period.pass, settings.period.longest_backoff);
        let Builds { current, starts, .. } = Builds::read(&settings.state_dir);
        let is_new = current.is_some_and(|build| build.digest == digest && !build.is_proven(&settings.state_dir));
        let probation =
            if is_new { Some(Probation::new(settings.updates.probation, settings.updates.trial)) } else { None };
        Self {
            digest,
            installed,
            installed_path,
            wanted: None,
            failed: None,
            is_starting: false,
            probation,
            has_crashed: starts > 1,
            downloads,
        }
    }

    /// Runs the current build with `exec`, or the one before it if that does not start. Returns if there is none.
    fn hand_over(&self, settings: &Settings, mut exec: impl FnMut(Command) -> io::Result<()>) {
        if !settings.updates.agent {
            return;
        }
        let state_dir = &settings.state_dir;
        let mut builds = Builds::read(state_dir);
        while let Some(build) = builds.current.clone() {
            builds.starts += 1;
            let reason = if builds.starts > MAX_STARTS {
                let unfinished = if build.is_proven(state_dir) { "a pass" } else { "its probation" };
                format!("it was started {MAX_STARTS} times without ending {unfinished}")
            } else if !build.is_intact(state_dir) {
                "its file is missing or damaged".to_owned()
            } else {
                // Without the count it still runs, as on a full disk.
                store(&builds, state_dir);
                tracing::info!(
                    "build {} of a rollout runs in place of the installed agent {} ({})",
                    build.digest.short(),
                    env!("CARGO_PKG_VERSION"),
                    self.installed.short()
                );
                match exec(self.command(&build.digest, state_dir)) {
                    Ok(()) => return,
                    Err(error) => format!("it cannot be started: {error}"),
                }
            };
            tracing::error!("build {} of the agent is given up: {reason}", build.digest.short());
            let failed = Some(FailedBuild { build, reason, is_in_doubt: false });
            builds = Builds { current: builds.previous, previous: None, starts: 0, failed };
            store(&builds, state_dir);
        }
    }

    /// Returns the command that the service manager has run, with another program.
    fn command(&self, digest: &Digest, state_dir: &Path) -> Command {
        let mut command = Command::new(self.path_of(digest, state_dir));
        let own_arguments = || Vec::from_iter(env::args_os().skip(1)).join(OsStr::new("\n"));
        let arguments = env::var_os(ARGUMENTS).unwrap_or_else(own_arguments);
        if !arguments.is_empty() {
            command.args(arguments.as_bytes().split(|byte| *byte == b'\n').map(OsStr::from_bytes));
        }
        command.env(ARGUMENTS, arguments).env(BUILD, digest.as_str());
        command.env(INSTALLED_BUILD, self.installed.as_str()).env(INSTALLED_PATH, &self.installed_path);
        command
    }

    fn path_of(&self, digest: &Digest, state_dir: &Path) -> PathBuf {
        if *digest == self.installed { self.installed_path.clone() } else { Builds::program(state_dir, digest) }
    }

    /// Takes note of the build that a response names.
    pub(crate) fn follow(&mut self, response: &ManagedHostNetworkConfigResponse) {
        let software = response.software.as_ref();
        let digest = match software.map_or("", |software| software.agent_sha256.as_str()) {
            "" => Some(self.installed.clone()),
            text => Digest::parse(text),
        };
        self.wanted = digest.filter(|digest| *digest != self.digest).map(|digest| Successor {
            build: Build { digest, number: software.map_or(0, |software| software.number) },
            parts: software.map_or(0, |software| software.agent_parts),
            named_in: Intent::config(Box::new(response.clone())).digest(),
        });
    }

    /// The build to try now, if any.
    pub(crate) fn successor(&self, settings: &Settings) -> Option<Successor> {
        if settings.updates.agent && self.failure().is_none() { self.wanted.clone() } else { None }
    }

    /// Why the wanted build does not run.
    fn failure(&self) -> Option<&FailedBuild> {
        self.failed.as_ref().filter(|failed| self.wanted.as_ref().is_some_and(|wanted| wanted.build == failed.build))
    }

    fn give_up(&mut self, build: &Build, reason: String, state_dir: &Path) {
        tracing::error!("build {} of the agent is given up: {reason}", build.digest.short());
        self.failed = Some(FailedBuild { build: build.clone(), reason, is_in_doubt: false });
        store(&Builds { failed: self.failed.clone(), ..Builds::read(state_dir) }, state_dir);
    }

    /// Its part of the report.
    pub(crate) fn running(&self, settings: &Settings) -> RunningSoftware {
        let error = |failed: &FailedBuild| format!("build {}: {}", failed.build.digest.short(), failed.reason);
        RunningSoftware {
            agent_sha256: self.digest.as_str().to_owned(),
            takes_agent: settings.updates.agent,
            is_installed: self.digest == self.installed,
            agent_error: self.failure().map(error).unwrap_or_default(),
            has_crashed_on_probation: self.has_crashed && self.probation.is_some(),
            ..RunningSoftware::default()
        }
    }
}

fn store(builds: &Builds, state_dir: &Path) {
    if let Err(error) = builds.write(state_dir) {
        tracing::error!("which build of the agent runs cannot be recorded in the state directory: {error}");
    }
}
