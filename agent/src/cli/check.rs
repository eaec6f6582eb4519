//! `dpu-agent check`: says whether the agent would work on this card. On a card that has a site, it also checks the
//! installation and probes the DPU once.

use std::{
    io::{IsTerminal as _, Write as _},
    path::{Path, PathBuf},
    process::ExitCode,
    sync::atomic::{AtomicBool, Ordering},
};

use agent::{
    Agent, CardDepth, CardError, CardReport, CardVerdict, Inspected, PREVENT_ALLOCATIONS, PREVENT_HOST_STATE_CHANGES,
    Settings, StateDirLock, capture, capture_card, check_card, inspect_installation,
};
use anyhow::{Context as _, ensure};
use clap::Args;
use tokio::signal::unix::{SignalKind, signal};
use types::{HealthAlert, HealthReport, one_line};

use super::output::{Format, write_json};

/// A card without settings is checked with these. Their controller and machine id are those of every example.
const BLUEFIELD: &str = include_str!("../../bluefield/config.toml");

static IS_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Options of `check`.
#[derive(Debug, Args)]
pub(crate) struct Check {
    /// Text, or JSON: `card`, and with a site the report as the controller receives it, with `installation` added.
    #[arg(long, value_enum, default_value_t)]
    output: Format,
    /// Also save the report and what the DPU's commands print into this directory, without secrets.
    #[arg(long, value_name = "DIR")]
    capture: Option<PathBuf>,
    /// Also apply the samples, and then put the card's configuration back. The host has no network meanwhile.
    #[arg(long)]
    apply: bool,
    /// Apply without asking. A script has to give this.
    #[arg(long, requires = "apply")]
    yes: bool,
}

/// What is found only on a card that has a site.
struct OfSite {
    report: HealthReport,
    installation: Vec<Inspected>,
}

#[derive(serde::Serialize)]
struct Found<'a> {
    #[serde(flatten)]
    report: Option<proto::health::HealthReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    installation: Option<Vec<Inspected>>,
    card: &'a CardReport,
}

impl Check {
    /// Checks the card once and prints what was found. Exits with 1 if the agent would not work, or if something is in
    /// alert or at fault. Without a site, it also does so if the verdict is not known.
    pub(crate) fn run(&self, given: Option<&Path>, usual: &Path) -> anyhow::Result<ExitCode> {
        let (settings, has_site) = settings(given, usual)?;
        if self.apply {
            self.ask(&settings)?;
            // The log shows how far the check has come while the host has no network.
            settings.log.start()?;
        }
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let (of_site, card) = runtime.block_on(self.look(settings, has_site))?;
        let is_well = match &of_site {
            Some(of_site) if !of_site.is_healthy() => false,
            Some(_) if !self.apply => card.verdict != CardVerdict::WouldNotWork,
            _ => matches!(card.verdict, CardVerdict::WouldWork | CardVerdict::NoObstacle),
        };
        let mut out = std::io::stdout().lock();
        match self.output {
            Format::Json => {
                let (report, installation) = of_site.map(|it| (it.report.into(), it.installation)).unzip();
                write_json(&mut out, &Found { report, installation, card: &card })?;
            }
            Format::Text => {
                if let Some(OfSite { report, installation }) = &of_site {
                    print(installation, report, &mut out)?;
                    writeln!(out)?;
                }
                write!(out, "{card}")?;
            }
        }
        Ok(if is_well { ExitCode::SUCCESS } else { ExitCode::from(1) })
    }

    async fn look(&self, settings: Settings, has_site: bool) -> anyhow::Result<(Option<OfSite>, CardReport)> {
        let unsaved = |directory: &Path| format!("cannot save the capture in {}", directory.display());
        if let Some(directory) = &self.capture {
            capture(settings.clone(), directory).await.with_context(|| unsaved(directory))?;
        }
        let mut of_site = None;
        if has_site {
            let report = Agent::check_once(settings.clone()).await;
            let installation = inspect_installation(settings.clone(), &report).await;
            of_site = Some(OfSite { report, installation });
        }
        note_signals()?;
        let depth = if self.apply { CardDepth::Apply } else { CardDepth::Read };
        let card = check_card(settings, depth, &IS_INTERRUPTED).await?;
        if let Some(directory) = &self.capture
            && let Err(error) = capture_card(&card, directory)
        {
            // The report may say that the card's configuration is not back.
            write!(std::io::stderr(), "{card}")?;
            return Err(error).with_context(|| unsaved(directory));
        }
        Ok((of_site, card))
    }

    fn ask(&self, settings: &Settings) -> anyhow::Result<()> {
        ensure!(!StateDirLock::is_taken(&settings.state_dir).unwrap_or(false), CardError::AgentRuns);
        if self.yes {
            return Ok(());
        }
        ensure!(
            std::io::stdin().is_terminal(),
            "`--apply` cuts the host off for a while; without a terminal, add `--yes`"
        );
        eprint!(
            "This replaces HBN's configuration with samples, and then puts it back. Meanwhile the card's BGP sessions are \
             down,\nand the host has no network. Go on? [y/N] "
        );
        let mut answer = String::new();
        std::io::stdin().read_line(&mut answer)?;
        ensure!(matches!(answer.trim().to_ascii_lowercase().as_str(), "y" | "yes"), "nothing was changed");
        Ok(())
    }
}

impl OfSite {
    fn is_healthy(&self) -> bool {
        self.report.alerts.is_empty() && self.installation.iter().all(|it| it.verdict != Inspected::FAULT)
    }
}

/// Returns the settings, and whether they name a site.
fn settings(given: Option<&Path>, usual: &Path) -> anyhow::Result<(Settings, bool)> {
    let built_in = Settings::parse(BLUEFIELD).map_err(anyhow::Error::msg)?;
    if given.is_none() && matches!(usual.try_exists(), Ok(false)) {
        return Ok((built_in, false));
    }
    let own = Settings::load(given.unwrap_or(usual))?;
    let has_site = own.controller != built_in.controller || own.machine_id != built_in.machine_id;
    // The package installs a general example, which does not look for HBN in its container.
    let is_from_package = given.is_none() && !has_site && own.hbn.nv == ["nv"];
    Ok((if is_from_package { built_in } else { own }, has_site))
}

/// From now on a signal does not end the program, which first has to leave the card as it was.
fn note_signals() -> std::io::Result<()> {
    for kind in [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup(), SignalKind::quit()] {
        let mut signals = signal(kind)?;
        tokio::spawn(async move {
            while signals.recv().await.is_some() {
                IS_INTERRUPTED.store(true, Ordering::Relaxed);
                // The terminal may be gone.
                let _ = writeln!(std::io::stderr(), "dpu-agent: the check ends as soon as the card is as it was");
            }
        });
    }
    Ok(())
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
