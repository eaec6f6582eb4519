//! Named network namespaces, the nodes of the lab. Their names are private to it: see [`crate::sandbox`].

use std::{
    fs::{self, File},
    io::Write as _,
    os::fd::AsFd as _,
    process::{Command, Stdio},
    thread,
};

use anyhow::{Context as _, Result, anyhow, ensure};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

/// Directory of all files of a running lab, in memory.
pub(crate) const STATE: &str = "/run/lab";

/// Runs `work` in a node. Sockets and processes that it creates stay there.
pub(crate) fn inside<T: Send>(node: &str, work: impl FnOnce() -> Result<T> + Send) -> Result<T> {
    let namespace = File::open(format!("/run/netns/{node}")).with_context(|| format!("there is no node {node}"))?;
    let enter_and_work = || {
        move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network))?;
        work()
    };
    let outcome = thread::scope(|scope| scope.spawn(enter_and_work).join());
    outcome.map_err(|_| anyhow!("a thread panicked"))?.with_context(|| format!("in {node}"))
}

/// Runs a command, whose words are separated by spaces, with this input. Returns its output.
pub(crate) fn run(line: &str, input: &str) -> Result<String> {
    let mut words = line.split(' ');
    let mut command = Command::new(words.next().unwrap_or_default());
    command.args(words).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().with_context(|| format!("run {line}"))?;
    // A program that stops reading says why.
    let _ = child.stdin.take().map(|mut stdin| stdin.write_all(input.as_bytes()));
    let output = child.wait_with_output()?;
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    // `ip` explains some failures only on its standard output.
    ensure!(output.status.success(), "{line}: {}\n{printed}{input}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(printed)
}

/// Runs commands of `ip` in a node.
pub(crate) fn ip(node: &str, lines: &[String]) -> Result<()> {
    inside(node, || run("ip -batch -", &(lines.join("\n") + "\n")).map(drop))
}

/// Sets kernel parameters of a node, by their paths below `/proc/sys/net`.
pub(crate) fn sysctl(node: &str, settings: &[(&str, &str)]) -> Result<()> {
    let set = |(name, value): &(&str, &str)| {
        fs::write(format!("/proc/sys/net/{name}"), value).with_context(|| format!("set net/{name}"))
    };
    inside(node, || settings.iter().try_for_each(set))
}
