//! The command line: one file per subcommand. Only `main` calls it.

mod check;
mod dhcp_server;
mod output;
mod parse;
mod render;
mod run;
mod status;

use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};

use agent::Settings;
use clap::{Parser, Subcommand};

/// Makes a DPU run the configuration that its site controller wants, checks it, and reports it.
#[derive(Debug, Parser)]
#[command(name = "dpu-agent", version)]
pub(crate) struct Cli {
    /// Configuration file [default: /etc/dpu-agent/config.toml; `render` reads none by default].
    #[arg(long, global = true, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run as a daemon; the default.
    Run,
    /// Say whether the agent would work on this card, and check its installation; only `--apply` changes anything.
    Check(check::Check),
    /// Run the built-in DHCP server; the agent has HBN's supervisord do this.
    DhcpServer(dhcp_server::DhcpServer),
    /// Print what a parser reads in a command's output, as JSON.
    Parse(parse::Parse),
    /// Print or write the files for a response of the controller, without touching the DPU.
    Render(Box<render::Render>),
    /// Show the applied versions, when they were applied, and the controller's last response.
    Status(status::Status),
}

impl Cli {
    pub(crate) fn run(self) -> anyhow::Result<ExitCode> {
        let given = self.config.as_deref();
        let usual = Path::new("/etc/dpu-agent/config.toml");
        let settings = || Settings::load(given.unwrap_or(usual));
        match self.command.unwrap_or(Command::Run) {
            Command::Run => run::run(settings()?),
            Command::Check(check) => check.run(given, usual),
            Command::DhcpServer(server) => server.run(),
            Command::Parse(parse) => parse.run(),
            Command::Render(render) => render.run(given.map(Settings::load).transpose()?.as_ref()),
            Command::Status(status) => status.run(&settings()?),
        }
    }
}
