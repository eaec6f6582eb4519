//! Measures a polling and a notified site over the same seconds: a machine's speed changes by more than streams cost.
//! The polling site's agents run in a child process, because the limit on open files is per process.

use std::{env, path::Path, process::Stdio, time::Duration};

use anyhow::{Context as _, Result, bail, ensure};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines},
    process::{ChildStdout, Command},
};

use super::Site;
use crate::Arguments;

/// The child prints this when its site is ready, and then waits for a line.
const READY: &str = "the polling site is ready";
/// The child prints its result after this.
const CORES: &str = "cores of the polling site: ";

/// `run` is the position of `program` and `hosts` among the runs that the arguments name.
pub(super) async fn compare_cpu(arguments: &Arguments, program: &Path, hosts: usize, run: usize) -> Result<()> {
    let mut command = Command::new(env::current_exe()?);
    command.args(env::args_os().skip(1)).arg(format!("--polling-site={run}"));
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let mut input = child.stdin.take().context("the child has no input")?;
    let mut output = BufReader::new(child.stdout.take().context("the child has no output")?).lines();
    forward_until(&mut output, READY).await?;

    let mut site = Site::start(arguments, program, hosts, true).await?;
    site.settle().await?;
    // Setting up the second site has held up the first one's agents.
    tokio::time::sleep(site.period).await;
    input.write_all(b"\n").await?;
    let time = Duration::try_from_secs_f64(arguments.paced_seconds)?;
    let (with, without) = tokio::try_join!(site.steady_cores(time), forward_until(&mut output, CORES))?;
    drop(input);
    site.stop().await?;
    let status = child.wait().await?;
    ensure!(status.success(), "the polling site has failed: {status}");
    let more = 100.0 * (with / without.parse::<f64>()? - 1.0);
    println!("\n{}\nidle streams: {more:+.0} % of CPU time", program.display());
    Ok(())
}

/// The child's part. It stops its site when its input ends, so that stopping does not disturb the other measurement.
pub(super) async fn run_polling_site(arguments: &Arguments, program: &Path, hosts: usize) -> Result<()> {
    let mut site = Site::start(arguments, program, hosts, false).await?;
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
    bail!("the polling site has ended early")
}
