//! Simulates the hosts of a site and their BMCs: one Redfish service per system, and hosts that boot and report.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::Parser;
use testbed::{RecordedBmc, SimHostConfig, serve_bmcs};

/// Simulates the hosts of a site and their BMCs.
#[derive(Parser)]
struct SimHostArgs {
    /// What to simulate (TOML).
    #[arg(long)]
    config: Option<PathBuf>,
    /// Serves a recording of `sitectl bmc check` instead, and prints its URL.
    #[arg(long, value_name = "DIR", conflicts_with = "config")]
    recording: Option<PathBuf>,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    tracing_subscriber::fmt().with_ansi(false).init();
    let args = SimHostArgs::parse();
    if let Some(directory) = &args.recording {
        println!("{}", RecordedBmc::open(directory).await?.url());
        return std::future::pending().await;
    }
    let config = args.config.context("give --config or --recording")?;
    serve_bmcs(&SimHostConfig::load(&config)?).await
}
