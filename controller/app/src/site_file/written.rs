//! Runs the password commands of a site file: each once and several in parallel, because a site may have one for every
//! BMC.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::{Mutex, PoisonError},
    thread,
};

use fleet::config::{CommandFault, password_from};

use super::section::Section;

/// Key of a command that prints a password.
pub(super) const COMMAND: &str = "password_command";

/// Number of commands that run in parallel.
const PARALLEL: usize = 16;

type Command = Vec<String>;

/// Passwords by the command that printed them.
#[derive(Default)]
pub(super) struct Written(BTreeMap<Command, Result<String, CommandFault>>);

impl Written {
    /// Runs all commands of the file; their programs' paths are relative to `base`.
    pub(super) fn by_all(root: &Section<'_>, base: &Path) -> Self {
        let hosts = root.sections("hosts");
        let dpus = hosts.iter().flat_map(|host| host.sections("dpus")).filter_map(|dpu| dpu.section("bmc"));
        let own = hosts.iter().flat_map(|host| [host.section("bmc"), host.section("dpu_bmc")]).flatten();
        let bmcs = own.chain(dpus).chain(root.section("bmc"));
        let waiting: BTreeSet<Command> =
            bmcs.map(|bmc| bmc.list(COMMAND)).filter(|command: &Command| !command.is_empty()).collect();
        let written = Mutex::new(BTreeMap::new());
        let workers = waiting.len().min(PARALLEL);
        let waiting = Mutex::new(waiting);
        thread::scope(|scope| {
            for _ in 0..workers {
                scope.spawn(|| {
                    let next = || lock(&waiting).pop_first();
                    while let Some(command) = next() {
                        let password = password_from(&command, base);
                        lock(&written).insert(command, password);
                    }
                });
            }
        });
        Self(written.into_inner().unwrap_or_else(PoisonError::into_inner))
    }

    /// The output of one command.
    pub(super) fn by(&self, command: &[String]) -> Result<String, CommandFault> {
        self.0.get(command).cloned().unwrap_or(Err(CommandFault::Nothing))
    }
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
