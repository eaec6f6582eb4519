//! The files, programs and pauses of the machine that the agent runs on.

use std::{
    collections::BTreeSet,
    fmt::Display,
    fs,
    io::{self, Read, Write},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::Arc,
    thread,
    time::Duration,
};

use anyhow::{Context, Result};

pub(crate) use crate::output::{Output, shortened};
use crate::{program, unsent_log::UnsentLog};

/// Where the agent keeps what has to outlive its process but not the boot. It is in memory.
pub(crate) const RUN: &str = "run";
/// The time limit of a program that only asks a device or the firmware.
pub(crate) const QUERY_SECS: u64 = 120;

#[cfg(any(test, feature = "simulated"))]
pub(crate) fn prints(stdout: impl Into<Vec<u8>>) -> Output {
    Output { status: Some(0), stdout: stdout.into(), stderr: String::new() }
}

#[cfg(any(test, feature = "simulated"))]
pub(crate) fn fails(status: i32, stderr: &str) -> Output {
    Output { status: Some(status), stdout: Vec::new(), stderr: stderr.to_owned() }
}

/// A device that answers each command.
pub(crate) trait Channel: Read + Write + Send {}

impl<T: Read + Write + Send> Channel for T {}

/// Runs programs, passes time, shows sysfs and procfs, and has the console.
pub(crate) trait System: Send + Sync {
    fn run(&self, program: &str, arguments: &[&str]) -> io::Result<Output>;
    fn pause(&self, time: Duration);

    /// An error of the kind `TimedOut` if the program does not end in time.
    fn run_within(&self, _limit: Duration, program: &str, arguments: &[&str]) -> io::Result<Output> {
        self.run(program, arguments)
    }

    /// Whether nothing takes time, and each run has to be the same. Such a machine needs no threads.
    fn is_simulated(&self) -> bool {
        false
    }

    /// Returns the size that block devices of so many bytes stand for. A simulated drive is a small file.
    fn nominal_bytes(&self, bytes: u64) -> u64 {
        bytes
    }

    fn read(&self, file: &Path) -> Option<Vec<u8>> {
        fs::read(file).ok()
    }

    fn open(&self, device: &Path) -> io::Result<Box<dyn Channel>> {
        Ok(Box::new(fs::File::options().read(true).write(true).open(device)?))
    }

    fn list(&self, directory: &Path) -> BTreeSet<String> {
        names_in(directory)
    }

    fn log(&self, message: &str) {
        log(message);
    }
}

struct Linux;

impl System for Linux {
    fn run(&self, program: &str, arguments: &[&str]) -> io::Result<Output> {
        let output = Command::new(program).args(arguments).stdin(Stdio::null()).output()?;
        let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
        Ok(Output { status: output.status.code(), stdout: output.stdout, stderr })
    }

    fn run_within(&self, limit: Duration, program: &str, arguments: &[&str]) -> io::Result<Output> {
        program::run_within(limit, program, arguments)
    }

    fn pause(&self, time: Duration) {
        thread::sleep(time);
    }
}

/// A root directory and a [`System`]. Its clones are the same machine.
#[derive(Clone)]
pub(crate) struct Machine {
    root: PathBuf,
    system: Arc<dyn System>,
    /// The console's lines, for the controller.
    pub(crate) unsent_log: Arc<UnsentLog>,
}

impl Machine {
    pub(crate) fn new(root: PathBuf, system: Box<dyn System>) -> Self {
        Self { root, system: system.into(), unsent_log: Arc::default() }
    }

    pub(crate) fn real() -> Self {
        Self::new("/".into(), Box::new(Linux))
    }

    /// Real programs, and files below `root`.
    #[cfg(test)]
    pub(crate) fn real_below(root: PathBuf) -> Self {
        Self::new(root, Box::new(Linux))
    }

    /// The path of a file that is named relative to the root.
    pub(crate) fn path(&self, relative: impl AsRef<Path>) -> PathBuf {
        self.root.join(relative)
    }

    /// [`Self::path`] as an argument of a program.
    pub(crate) fn argument(&self, relative: impl AsRef<Path>) -> String {
        self.path(relative).to_string_lossy().into_owned()
    }

    /// The node of the device `name`.
    pub(crate) fn device(&self, name: &str) -> String {
        self.argument(format!("dev/{name}"))
    }

    /// A file's trimmed text; empty if it cannot be read, as sysfs omits what a device does not tell.
    pub(crate) fn text(&self, relative: impl AsRef<Path>) -> String {
        String::from_utf8_lossy(&self.system.read(&self.path(relative)).unwrap_or_default()).trim().to_owned()
    }

    /// A file's bytes; empty if it cannot be read.
    pub(crate) fn read(&self, relative: &str) -> Vec<u8> {
        self.system.read(&self.path(relative)).unwrap_or_default()
    }

    /// Opens the device `name` for commands.
    pub(crate) fn open(&self, name: &str) -> io::Result<Box<dyn Channel>> {
        self.system.open(&self.path(format!("dev/{name}")))
    }

    /// The sorted names in a directory; none if it does not exist.
    pub(crate) fn names(&self, relative: impl AsRef<Path>) -> Vec<String> {
        self.system.list(&self.path(relative)).into_iter().collect()
    }

    /// A size of `/proc/meminfo`, in bytes.
    pub(crate) fn memory(&self, key: &str) -> Option<u64> {
        let text = self.text("proc/meminfo");
        let value = text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(':'))?;
        Some(value.split_whitespace().next()?.parse::<u64>().ok()? * 1024)
    }

    /// Runs a program, whatever its exit status.
    pub(crate) fn output(&self, program: &str, arguments: &[&str]) -> Result<Output> {
        self.system.run(program, arguments).with_context(|| format!("cannot run {program}"))
    }

    /// Runs a program that has to succeed, and returns what it prints.
    pub(crate) fn bytes(&self, program: &str, arguments: &[&str]) -> Result<Vec<u8>> {
        self.output(program, arguments)?.success(program)
    }

    /// [`Self::bytes`] as text.
    pub(crate) fn run(&self, program: &str, arguments: &[&str]) -> Result<String> {
        Ok(String::from_utf8_lossy(&self.bytes(program, arguments)?).into_owned())
    }

    /// [`Self::output`] with a time limit.
    pub(crate) fn output_within(&self, seconds: u64, program: &str, arguments: &[&str]) -> Result<Output> {
        let output = self.system.run_within(Duration::from_secs(seconds), program, arguments);
        output.with_context(|| format!("cannot run {program}"))
    }

    /// [`Self::run`] with a time limit.
    pub(crate) fn run_within(&self, seconds: u64, program: &str, arguments: &[&str]) -> Result<String> {
        let bytes = self.output_within(seconds, program, arguments)?.success(program)?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Logs the failure of an `action` that the caller can do without.
    pub(crate) fn logged<T>(&self, action: impl Display, result: Result<T>) -> Option<T> {
        result.inspect_err(|error| self.log(format_args!("cannot {action}: {error:#}"))).ok()
    }

    pub(crate) fn is_simulated(&self) -> bool {
        self.system.is_simulated()
    }

    pub(crate) fn nominal_bytes(&self, bytes: u64) -> u64 {
        self.system.nominal_bytes(bytes)
    }

    pub(crate) fn pause(&self, seconds: u64) {
        self.system.pause(Duration::from_secs(seconds));
    }

    /// Writes a line to the console, and keeps it for the controller.
    pub(crate) fn log(&self, message: impl Display) {
        let message = message.to_string();
        self.unsent_log.push(shortened(&message, UnsentLog::LINE_BYTES));
        self.system.log(&message);
    }
}

/// The names in a directory of the file system.
pub(crate) fn names_in(directory: &Path) -> BTreeSet<String> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
}

/// Writes a line to the real console. A console that cannot be written must not stop a wipe.
pub fn log(message: impl Display) {
    let _ = writeln!(io::stderr(), "host-agent: {}", types::one_line(&message.to_string()));
}
