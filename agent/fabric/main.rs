//! `fabric-agent`: the daemon beside an InfiniBand subnet manager.

use std::{path::PathBuf, process::ExitCode};

use agent::fabric::{FabricSettings, run};
use clap::Parser;
use sd_notify::NotifyState;
use tokio::signal::unix::{SignalKind, signal};

/// Gives an InfiniBand fabric the partitions that its site controller wants, reads them back, and reports.
#[derive(Parser)]
#[command(name = "fabric-agent", version)]
struct Cli {
    /// Configuration file
    #[arg(long, value_name = "FILE", default_value = "/etc/fabric-agent/config.toml")]
    config: PathBuf,
}

fn main() -> ExitCode {
    match serve(&Cli::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("fabric-agent: {}", types::printable(&format!("{error:#}")));
            ExitCode::from(2)
        }
    }
}

/// Runs until SIGTERM or SIGINT.
fn serve(cli: &Cli) -> anyhow::Result<()> {
    let settings = FabricSettings::load(&cli.config)?;
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
        let stop = async {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
            }
        };
        // Nobody may be listening.
        run(settings, || drop(sd_notify::notify(&[NotifyState::Watchdog])), stop).await
    })
}
