//! Simulates the hosts of a site and their BMCs: one Redfish service per system, and hosts that boot and report.

use std::path::PathBuf;

use clap::Parser;
use testbed::{SimHostConfig, serve_bmcs};

/// Simulates the hosts of a site and their BMCs.
#[derive(Parser)]
struct SimHostArgs {
    /// What to simulate (TOML).
    #[arg(long)]
    config: PathBuf,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    tracing_subscriber::fmt().with_ansi(false).init();
    serve_bmcs(&SimHostConfig::load(&SimHostArgs::parse().config)?).await
}
