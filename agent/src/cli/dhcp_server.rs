//! `dpu-agent dhcp-server`: the built-in DHCP server.

use std::{path::PathBuf, process::ExitCode};

use anyhow::Context as _;
use clap::Args;

/// Options of `dhcp-server`.
#[derive(Debug, Args)]
pub(crate) struct DhcpServer {
    /// The server's file, which the agent renders.
    file: PathBuf,
    /// Only find out whether the server could start.
    #[arg(long)]
    check: bool,
}

impl DhcpServer {
    pub(crate) fn run(&self) -> anyhow::Result<ExitCode> {
        let ended = if self.check { agent::check_dhcp_server(&self.file) } else { agent::serve_dhcp(&self.file) };
        ended.context("the DHCP server cannot run")?;
        Ok(ExitCode::SUCCESS)
    }
}
