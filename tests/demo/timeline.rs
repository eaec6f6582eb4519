//! Output of the demo: events with their time, acts, and a table at the end.

use std::{
    path::PathBuf,
    process::Stdio,
    time::{Duration, Instant},
};

use anyhow::{Context as _, Result, bail};
use comfy_table::{Table, presets::UTF8_FULL_CONDENSED};
use proto::site::{Explanation, HostHistoryRequest};
use testbed::{HostPlan, Site};
use tokio::{process::Command, time::sleep};

/// Longer lines are cut.
const WIDTH: usize = 130;
const PAUSE: Duration = Duration::from_millis(100);

/// Prints events, with the time since the demo began.
pub(crate) struct Timeline {
    began: Instant,
    act: String,
    programs: PathBuf,
    is_verbose: bool,
    shown: Vec<(String, String)>,
}

impl Timeline {
    pub(crate) fn new(site: &Site, is_verbose: bool) -> Self {
        Self { began: Instant::now(), act: String::new(), programs: site.programs(), is_verbose, shown: Vec::new() }
    }

    /// The current act.
    pub(crate) fn act(&self) -> &str {
        &self.act
    }

    /// Directory of the site's programs.
    pub(crate) fn programs(&self) -> String {
        self.programs.display().to_string()
    }

    /// Begins an act.
    pub(crate) fn begin(&mut self, act: &str) {
        println!("\n── {act}");
        act.clone_into(&mut self.act);
    }

    /// Prints an event.
    pub(crate) fn say(&self, text: impl std::fmt::Display) {
        println!("{:6.1} s  {text}", self.began.elapsed().as_secs_f64());
    }

    /// Prints an event with `--verbose`.
    pub(crate) fn detail(&self, text: impl std::fmt::Display) {
        if self.is_verbose {
            self.say(text);
        }
    }

    /// Whether every step is shown.
    pub(crate) fn is_verbose(&self) -> bool {
        self.is_verbose
    }

    /// Records a result for the summary.
    pub(crate) fn proves(&mut self, what: &str, how: impl Into<String>) {
        self.shown.push((what.into(), how.into()));
    }

    /// All results, as a table.
    pub(crate) fn summary(&self) -> String {
        let mut table = Table::new();
        table.load_style(UTF8_FULL_CONDENSED).set_header(["shown", "how"]);
        for (what, how) in &self.shown {
            table.add_row([what, how]);
        }
        format!("{table}\nAll of it took {:.0} s.", self.began.elapsed().as_secs_f64())
    }

    /// Runs `sitectl` as an operator would, and prints its output with `--verbose`.
    pub(crate) async fn sitectl(&self, site: &Site, arguments: &[&str]) -> Result<()> {
        self.show(site, arguments, |_| false).await
    }

    /// Runs a command that only looks at the site, with `--verbose`.
    pub(crate) async fn look(&self, site: &Site, arguments: &[&str]) -> Result<()> {
        if self.is_verbose { self.sitectl(site, arguments).await } else { Ok(()) }
    }

    /// Runs `sitectl`, and prints the lines that matter, or with `--verbose` all.
    pub(crate) async fn show(&self, site: &Site, arguments: &[&str], matters: fn(&str) -> bool) -> Result<()> {
        self.say(format_args!("$ sitectl {}", arguments.join(" ")));
        let output = Command::new(self.programs.join("sitectl"))
            .args(arguments)
            .env("SITECTL_CONTROLLER", site.url())
            .stdin(Stdio::null())
            .output()
            .await
            .context("run sitectl")?;
        for line in String::from_utf8_lossy(&output.stdout).lines().filter(|line| self.is_verbose || matters(line)) {
            println!("{}", fitting(&format!("          {line}")).trim_end());
        }
        if !output.status.success() {
            bail!("sitectl {} failed: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr).trim());
        }
        Ok(())
    }

    /// Follows a host until `done` returns true; with `--verbose`, prints its state and what it waits for whenever they
    /// change. Fails after `secs` in which the host has not moved.
    pub(crate) async fn follow(
        &self,
        site: &Site,
        host: &HostPlan,
        secs: u64,
        mut done: impl AsyncFnMut(&Explanation) -> Result<bool>,
    ) -> Result<()> {
        let mut moved = Instant::now();
        let mut version = site.host_detail(host).await?.state_version;
        let mut told = String::new();
        loop {
            let seen = site.explain(host).await?;
            let before = version.clone();
            let state;
            (version, state) = self.tell_transitions(site, host, &version).await?;
            if version != before {
                moved = Instant::now();
            }
            let why = match seen.outcome.as_str() {
                "wait" => format!("{} waits in {}: {}", host.name, seen.state, seen.reason),
                "error" => format!("{} stays in {}: {}", host.name, seen.state, seen.reason),
                _ => String::new(),
            };
            // Ignores a response about a state that the host has left in the meantime.
            if !why.is_empty() && told != why && state.is_none_or(|state| state == seen.state) {
                self.detail(&why);
                told = why;
            }
            if done(&seen).await? {
                return Ok(());
            }
            if moved.elapsed() > Duration::from_secs(secs) {
                bail!("after {secs} s without a transition {} is still in {}: {}", host.name, seen.state, seen.reason);
            }
            sleep(PAUSE).await;
        }
    }

    /// Prints the transitions after `version`. Returns the newest version and its state.
    async fn tell_transitions(&self, site: &Site, host: &HostPlan, version: &str) -> Result<(String, Option<String>)> {
        let request = HostHistoryRequest { host: host.name.clone(), limit: 50, ..HostHistoryRequest::default() };
        let newest_first = site.operator()?.get_host_history(request).await?.into_inner().transitions;
        let fresh: Vec<_> = newest_first.iter().take_while(|step| step.state_version != version).collect();
        for step in fresh.iter().rev() {
            self.detail(format_args!("{} goes to {}", host.name, step.to));
        }
        let newest = fresh.first().map_or_else(|| version.to_owned(), |step| step.state_version.clone());
        Ok((newest, newest_first.first().map(|step| step.to.clone())))
    }
}

/// Truncates a line to the width of a screen.
fn fitting(line: &str) -> String {
    if line.chars().count() <= WIDTH { line.to_owned() } else { line.chars().take(WIDTH - 1).chain(['…']).collect() }
}
