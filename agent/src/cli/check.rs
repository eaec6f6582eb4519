//! `dpu-agent check`: checks the installation, probes the DPU once, and prints what was found.

use std::{path::PathBuf, process::ExitCode};

use agent::{
    Agent, Inspected, PREVENT_ALLOCATIONS, PREVENT_HOST_STATE_CHANGES, Settings, capture, inspect_installation,
};
use anyhow::Context as _;
use clap::Args;
use types::{HealthAlert, HealthReport, one_line};

use super::output::{Format, write_json};

/// Options of `check`.
#[derive(Debug, Args)]
pub(crate) struct Check {
    /// Text, or the report as the controller receives it, with `installation` added.
    #[arg(long, value_enum, default_value_t)]
    output: Format,
    /// Also save what the DPU's commands print into this directory, without secrets.
    #[arg(long, value_name = "DIR")]
    capture: Option<PathBuf>,
}

#[derive(serde::Serialize)]
struct Found {
    #[serde(flatten)]
    report: proto::health::HealthReport,
    installation: Vec<Inspected>,
}

impl Check {
    /// Checks the DPU once and prints what was found. Exits with 1 if something is in alert or at fault.
    pub(crate) fn run(&self, settings: Settings) -> anyhow::Result<ExitCode> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        if let Some(directory) = &self.capture {
            let saved = runtime.block_on(capture(settings.clone(), directory));
            saved.with_context(|| format!("cannot save the capture in {}", directory.display()))?;
        }
        let report = runtime.block_on(Agent::check_once(settings.clone()));
        let installation = runtime.block_on(inspect_installation(settings, &report));
        let healthy = report.alerts.is_empty() && installation.iter().all(|it| it.verdict != Inspected::FAULT);
        let mut out = std::io::stdout().lock();
        match self.output {
            Format::Json => write_json(&mut out, &Found { report: report.into(), installation })?,
            Format::Text => print(&installation, &report, &mut out)?,
        }
        Ok(if healthy { ExitCode::SUCCESS } else { ExitCode::from(1) })
    }
}

fn print(installation: &[Inspected], report: &HealthReport, out: &mut impl std::io::Write) -> std::io::Result<()> {
    for Inspected { part, verdict, detail } in installation {
        let colon = if detail.is_empty() { "" } else { ": " };
        writeln!(out, "{verdict:10}{part}{colon}{}", one_line(detail))?;
    }
    for alert in &report.alerts {
        let probe = probe(&alert.id, alert.target.as_deref());
        writeln!(out, "{}  {probe}: {}", mark(alert), one_line(&alert.message))?;
    }
    for success in report.successes.iter() {
        writeln!(out, "ok        {}", probe(&success.id, success.target.as_deref()))?;
    }
    Ok(())
}

/// What an alert prevents, in one word.
fn mark(alert: &HealthAlert) -> &'static str {
    let has = |class: &str| alert.classifications.iter().any(|it| it == class);
    match (has(PREVENT_HOST_STATE_CHANGES), has(PREVENT_ALLOCATIONS)) {
        (true, _) => "CRITICAL",
        (false, true) => "alert   ",
        (false, false) => "notice  ",
    }
}

fn probe(id: &str, target: Option<&str>) -> String {
    one_line(&target.map_or_else(|| id.to_owned(), |target| format!("{id} {target}")))
}
