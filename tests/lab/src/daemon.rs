//! Daemons in nodes. They outlive the command that starts them, and end with the lab at the latest.

use std::{
    fs::{self, File},
    os::unix::process::CommandExt as _,
    path::PathBuf,
    process::{Command, Stdio},
    time::Duration,
};

use anyhow::{Context as _, Result, ensure};
use rustix::process::{Pid, Signal, kill_process};

use crate::{
    netns::{STATE, inside},
    wait::until,
};

const PAUSE: Duration = Duration::from_millis(40);

/// The directory of a node's files.
pub(crate) fn directory(node: &str) -> PathBuf {
    [STATE, node].iter().collect()
}

/// A daemon of a node, known by its files.
pub(crate) struct Daemon<'a> {
    pub(crate) node: &'a str,
    pub(crate) name: &'a str,
}

impl Daemon<'_> {
    pub(crate) fn file(&self, extension: &str) -> PathBuf {
        directory(self.node).join(format!("{}.{extension}", self.name))
    }

    /// Its output since its start.
    pub(crate) fn log(&self) -> String {
        fs::read_to_string(self.file("log")).unwrap_or_default()
    }

    /// Starts it, and waits until it is `ready`.
    pub(crate) fn start(&self, command: &mut Command, ready: impl Fn() -> bool) -> Result<()> {
        let log = File::create(self.file("log"))?;
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).process_group(0);
        let child = inside(self.node, || command.spawn().with_context(|| format!("start {}", self.name)))?;
        fs::write(self.file("process"), child.id().to_string())?;
        self.wait_until(ready)
    }

    fn wait_until(&self, ready: impl Fn() -> bool) -> Result<()> {
        until(PAUSE, || {
            ensure!(self.runs(), "{} of {} has ended: {}", self.name, self.node, self.log());
            Ok(Vec::from_iter((!ready()).then(|| format!("{} of {} starts", self.name, self.node))))
        })
    }

    /// Ends it, if it runs.
    pub(crate) fn stop(&self) -> Result<()> {
        if let Some(process) = self.process() {
            kill_process(process, Signal::TERM)?;
            until(PAUSE, || Ok(Vec::from_iter(self.runs().then(|| format!("{} of {} ends", self.name, self.node)))))?;
            fs::remove_file(self.file("process"))?;
        }
        Ok(())
    }

    pub(crate) fn runs(&self) -> bool {
        self.process().is_some()
    }

    /// Its process, unless that has ended.
    fn process(&self) -> Option<Pid> {
        let id = fs::read_to_string(self.file("process")).ok()?.parse().ok()?;
        let status = fs::read_to_string(format!("/proc/{id}/status")).ok()?;
        Pid::from_raw(id).filter(|_| !status.contains("State:\tZ"))
    }
}
