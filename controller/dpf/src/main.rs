//! `dpf-worker`: does a site's work orders `dpf.*` in Kubernetes, and reports what DPF says of each DPU.

mod cluster;
mod objects;
mod orders;
mod settings;
mod worker;

use std::{path::PathBuf, process::ExitCode};

use clap::Parser;
use proto::site::site_client::SiteClient;

use crate::{cluster::Cluster, settings::Settings, worker::Worker};

/// Registers, reprovisions and deletes DPUs in NVIDIA's DOCA Platform Framework, as its site controller orders.
#[derive(Parser)]
#[command(version)]
struct Cli {
    /// Configuration file
    #[arg(long, value_name = "FILE", default_value = "/etc/dpf-worker/config.toml")]
    config: PathBuf,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    tracing_subscriber::fmt().with_writer(std::io::stderr).init();
    match serve(Cli::parse()).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("dpf-worker: {}", types::printable(&format!("{error:#}")));
            ExitCode::from(2)
        }
    }
}

/// Any signal may end it: it keeps nothing.
async fn serve(cli: Cli) -> anyhow::Result<()> {
    let settings = Settings::load(&cli.config)?;
    let site = SiteClient::new(settings.controller()?).max_decoding_message_size(64 << 20);
    let cluster = Cluster::new(&settings.kubernetes().await?, &settings.namespace);
    Worker { site, cluster, settings, reported: Default::default(), changed: Default::default() }.run().await;
    Ok(())
}
