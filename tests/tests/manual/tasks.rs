//! Runs the `console` blocks of the README and of the pages in `docs/`, each page against a new `site-controller dev`.
//!
//! A command that needs a real site belongs in an `sh` block. `MANUAL_PAGE=firmware` runs only that page.

use std::process::Stdio;

use anyhow::{Context as _, Result, bail, ensure};
use testbed::{DevSite, until};

use crate::{page::Page, transcript::Step};

/// The pages are divided among this many tests.
const SHARDS: usize = 4;
/// Time for a simulated host to get where the page shows it.
const SECS: f64 = 200.0;
/// Commands with one of these words change nothing.
const READING: [&str; 10] =
    ["replay", "list", "types", "show", "explain", "status", "history", "events", "reach", "curl"];

/// The test has started the site, and it runs in a build of the checkout.
fn is_done_already(step: &Step) -> bool {
    let command = step.command.split(" #").next().unwrap_or_default().trim_end();
    let builds = command.starts_with("cargo ") && !command.starts_with("cargo sitectl ");
    builds || ["tests/run", "site-controller dev"].contains(&command)
}

/// Whether the command succeeded, and what it printed.
async fn execute(dev: &DevSite, step: &Step) -> Result<(bool, String)> {
    let script = step.command.replace("http://127.0.0.1:1080", &dev.metrics());
    let script = script.replace("http://127.0.0.1:1081", &dev.page());
    let script = script.replace("http://127.0.0.1:1079/api/", &format!("{}/api/", dev.url()));
    let script = script.replace("cargo sitectl ", "sitectl ");
    let mut shell = dev.command("bash");
    shell.args(["-o", "pipefail", "-c", &format!("exec 2>&1\n{script}")]).env("DEV", dev.directory());
    let output = tokio::process::Command::from(shell).stdin(Stdio::null()).kill_on_drop(true).output().await?;
    Ok((output.status.success(), String::from_utf8_lossy(&output.stdout).into_owned()))
}

/// The site works in the background, so a command that only reads, or that was refused, is repeated as a person would.
async fn run(dev: &DevSite, step: &Step) -> Result<()> {
    let only_reads = step.command.split_whitespace().take(3).any(|word| READING.contains(&word));
    let outcome = until("the output that the page shows", SECS, async || {
        let (succeeded, output) = execute(dev, step).await?;
        let problem = match step.missing_in(&output) {
            None if succeeded != step.fails() => return Ok(Some(Ok(()))),
            None => format!("unexpected exit status, after\n{output}"),
            Some(line) => format!("no line `{line}` in\n{output}"),
        };
        ensure!(succeeded && !only_reads, problem);
        Ok(Some(Err(anyhow::Error::msg(problem))))
    });
    outcome.await?
}

async fn run_shard(shard: usize) -> Result<()> {
    let selected = std::env::var("MANUAL_PAGE").unwrap_or_default();
    let pages = Page::all()?;
    let mut tasks: Vec<_> = pages.iter().map(|page| (page.name.as_str(), Step::all_of(page))).collect();
    for (_, steps) in &mut tasks {
        steps.retain(|step| !is_done_already(step));
    }
    tasks.retain(|(_, steps)| !steps.is_empty());
    ensure!(tasks.len() >= 10, "only {} pages have commands to run", tasks.len());
    tasks.retain(|(name, _)| name.contains(&selected));
    ensure!(!tasks.is_empty(), "no page with commands matches MANUAL_PAGE={selected}");

    for (name, steps) in tasks.iter().skip(shard).step_by(SHARDS) {
        let dev = DevSite::start(&[]).await?;
        for step in steps {
            if step.command.starts_with("site-controller dev") {
                bail!("{name}: `{}` does not end, and belongs in an `sh` block", step.command);
            }
            run(&dev, step).await.with_context(|| format!("{name}: $ {}", step.command))?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn the_commands_of_the_first_quarter_of_pages_work() -> Result<()> {
    run_shard(0).await
}

#[tokio::test]
async fn the_commands_of_the_second_quarter_of_pages_work() -> Result<()> {
    run_shard(1).await
}

#[tokio::test]
async fn the_commands_of_the_third_quarter_of_pages_work() -> Result<()> {
    run_shard(2).await
}

#[tokio::test]
async fn the_commands_of_the_fourth_quarter_of_pages_work() -> Result<()> {
    run_shard(3).await
}
