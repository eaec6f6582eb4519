//! Measures a polling and a notified site over the same seconds: a machine's speed changes by more than streams cost.
//! The first site's agents run in a child process, because the limit on open files is per process. Each kind of site
//! is the first one once, so that what order and process add cancels out.

use std::{env, path::Path, process::Stdio, time::Duration};

use anyhow::{Context as _, Result, bail, ensure};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines},
    process::{ChildStdout, Command},
};

use super::Site;
use crate::Arguments;

/// The child prints this when its site is ready, and then waits for a line.
const READY: &str = "the first site is ready";
/// The child prints its result after this.
const CORES: &str = "cores of the first site: ";

/// `run` is the position of `program` and `hosts` among the runs that the arguments name.
pub(super) async fn compare_cpu(arguments: &Arguments, program: &Path, hosts: usize, run: usize) -> Result<()> {
    let (polling, notified) = measure_pair(arguments, program, hosts, run, false).await?;
    let polling_first = notified / polling;
    let (notified, polling) = measure_pair(arguments, program, hosts, run, true).await?;
    let notified_first = notified / polling;
    let [mean, polling_first, notified_first] =
        [(polling_first * notified_first).sqrt(), polling_first, notified_first].map(|ratio| 100.0 * (ratio - 1.0));
    println!(
        "\n{}\nidle streams: {mean:+.1} % of CPU time (polling site first: {polling_first:+.1} %, notified site first: \
         {notified_first:+.1} %)",
        program.display()
    );
    Ok(())
}

/// Returns the cores that the first and the second site use.
async fn measure_pair(
    arguments: &Arguments,
    program: &Path,
    hosts: usize,
    run: usize,
    first_notifies: bool,
) -> Result<(f64, f64)> {
    let mut command = Command::new(env::current_exe()?);
    command.args(env::args_os().skip(1)).arg(format!("--child-run={run}"));
    command.args(first_notifies.then_some("--child-notifies"));
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let mut input = child.stdin.take().context("the child has no input")?;
    let mut output = BufReader::new(child.stdout.take().context("the child has no output")?).lines();
    forward_until(&mut output, READY).await?;

    let mut site = Site::start(arguments, program, hosts, !first_notifies).await?;
    site.settle().await?;
    // Setting up the second site has held up the first one's agents.
    tokio::time::sleep(site.period).await;
    input.write_all(b"\n").await?;
    let time = Duration::try_from_secs_f64(arguments.paced_seconds)?;
    let (second, first) = tokio::try_join!(site.steady_cores(time), forward_until(&mut output, CORES))?;
    drop(input);
    site.stop().await?;
    let status = child.wait().await?;
    ensure!(status.success(), "the first site has failed: {status}");
    Ok((first.parse()?, second))
}

/// The child's part. It stops its site when its input ends, so that stopping does not disturb the other measurement.
pub(super) async fn run_first_site(arguments: &Arguments, program: &Path, hosts: usize) -> Result<()> {
    let mut site = Site::start(arguments, program, hosts, arguments.child_notifies).await?;
    site.settle().await?;
    println!("{READY}");
    if has_next_line().await? {
        let cores = site.steady_cores(Duration::try_from_secs_f64(arguments.paced_seconds)?).await?;
        println!("{CORES}{cores}");
        has_next_line().await?;
    }
    site.stop().await
}

async fn has_next_line() -> Result<bool> {
    Ok(tokio::task::spawn_blocking(|| std::io::stdin().read_line(&mut String::new())).await?? > 0)
}

/// Prints the child's lines until one starts with `prefix`, and returns the rest of that one.
async fn forward_until(output: &mut Lines<BufReader<ChildStdout>>, prefix: &str) -> Result<String> {
    while let Some(line) = output.next_line().await? {
        match line.strip_prefix(prefix) {
            Some(rest) => return Ok(rest.to_owned()),
            None => println!("{line}"),
        }
    }
    bail!("the first site has ended early")
}
