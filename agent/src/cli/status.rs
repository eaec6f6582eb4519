//! `dpu-agent status`: shows the agent's status file, and whether the agent is running.

use std::{
    io::{self, Write},
    process::ExitCode,
};

use agent::{ProgramStatus, Settings, StateDirLock, StatusFile};
use anyhow::Context as _;
use clap::Args;
use serde::Serialize;
use types::one_line;

use super::output::{Format, write_json};

/// The status file, and whether its agent runs.
#[derive(Serialize)]
struct AgentStatus {
    /// Whether it is running; if not, the rest is its last known status.
    agent_runs: bool,
    #[serde(flatten)]
    status: StatusFile,
    program: ProgramStatus,
}

/// Options of `status`.
#[derive(Debug, Args)]
pub(crate) struct Status {
    /// Text, or the whole status file as JSON.
    #[arg(long, value_enum, default_value_t)]
    output: Format,
}

impl Status {
    /// Prints the agent's last status. Exits with 1 if the agent is not running, and while there is an alert or an
    /// error.
    pub(crate) fn run(&self, settings: &Settings) -> anyhow::Result<ExitCode> {
        let status = StatusFile::read(&settings.state_dir)
            .with_context(|| format!("no status in {} (has the agent run?)", settings.state_dir.display()))?;
        let agent_runs = StateDirLock::is_taken(&settings.state_dir)
            .with_context(|| format!("cannot read {}", settings.state_dir.display()))?;
        let known = AgentStatus { agent_runs, status, program: ProgramStatus::read(settings) };
        let mut out = io::stdout().lock();
        match self.output {
            Format::Json => write_json(&mut out, &known)?,
            Format::Text => print(&known, &mut out)?,
        }
        let status = &known.status;
        let quiet = agent_runs && status.error.is_none() && status.alerts.is_empty();
        Ok(if quiet { ExitCode::SUCCESS } else { ExitCode::from(1) })
    }
}

fn print(known: &AgentStatus, out: &mut impl Write) -> io::Result<()> {
    let status = &known.status;
    if !known.agent_runs {
        writeln!(out, "agent       does not run: this is what it wrote last")?;
    }
    let runs = &status.runs;
    // While it is not known what runs, the time and the versions are those of the last configuration that was known to.
    let link = if runs.kind == "unknown" { "; the last known configuration is from" } else { " since" };
    let since = runs.since.as_deref().map(|since| format!("{link} {}", to_the_second(since)));
    writeln!(out, "runs        {}", one_line(&format!("{}{}", runs.kind, since.unwrap_or_default())))?;
    for (of, version) in [("host", &runs.managed_host_version), ("instance", &runs.instance_network_version)] {
        if let Some(version) = version {
            writeln!(out, "  {of:<8}  {}", one_line(version))?;
        }
    }
    writeln!(
        out,
        "controller  {}",
        one_line(&format!("{} (since {})", status.controller.answer, to_the_second(&status.controller.since)))
    )?;
    if let Some(stream) = &status.stream {
        writeln!(out, "stream      {}", one_line(stream))?;
    }
    if let Some(installed) = &known.program.installed {
        writeln!(out, "installed   {}", one_line(installed))?;
    }
    if let Some(build) = &known.program.build {
        let probation = if known.program.is_on_probation { ", on probation" } else { "" };
        writeln!(
            out,
            "build       {:.12} of a rollout runs in place of the installed agent{probation}",
            one_line(build)
        )?;
    }
    if let Some(error) = &status.error {
        writeln!(out, "error       {}", one_line(error))?;
    }
    for alert in &status.alerts {
        writeln!(out, "alert       {}", one_line(alert))?;
    }
    Ok(())
}

/// A time for people: RFC 3339 without fractions.
fn to_the_second(time: &str) -> String {
    let whole = time.split('.').next().unwrap_or(time).trim_end_matches('Z');
    format!("{}Z", whole.replacen('T', " ", 1))
}
