//! `sitectl`: the command line for operators of a site, and tools for editing rules safely.
//!
//! It reaches a running controller by gRPC, and must not know the daemon's code.

mod active_rules;
mod address;
mod alert_effect;
mod also_keep;
mod api_token;
mod arguments;
mod backup;
mod bearer;
mod bmc;
mod bmc_accounts;
mod bmc_check;
mod bmc_command;
mod claim;
mod cli;
mod connect;
mod console;
mod dpu;
mod driver;
mod events;
mod explain;
mod extension_service;
mod failure;
mod filter;
mod firmware;
mod graceful;
mod headline;
mod health;
mod help;
mod host;
mod image;
mod infiniband;
mod init;
mod instance;
mod interlock;
mod lease;
mod manual;
mod output;
mod owned;
mod password;
mod pki;
mod pool;
mod profile;
mod public_address;
mod purpose;
mod question;
mod reservation;
mod retention;
mod retry;
mod rollout;
mod rules;
mod security_group;
mod segment;
mod server;
mod sheet;
mod ssh_key;
mod subnet_manager;
#[cfg(test)]
mod surface_tests;
mod tenant;
mod terminal;
mod token;
mod top;
mod transport;
mod ui;
mod vpc;
mod work;

use std::{
    io::{self, Write},
    process::ExitCode,
};

use self::cli::{Cli, Command};
use crate::failure::Failure;

pub use profile::controller_of_profile;

/// Runs the command that the process's arguments name.
pub fn main() -> ExitCode {
    manual::complete_if_asked();
    execute(Cli::read())
}

#[tokio::main(flavor = "current_thread")]
async fn execute(cli: Cli) -> ExitCode {
    output::set_look(cli.output, cli.utc);
    match run(cli).await {
        Ok(text) => print(&text),
        Err(failure @ Failure::Found(_)) => {
            // The finding decides the exit code, also if it cannot be printed.
            let _ = print(&failure.to_string());
            failure.exit_code()
        }
        Err(failure) => {
            let _ = writeln!(io::stderr(), "sitectl: {}", output::shown_error(&failure.to_string()));
            failure.exit_code()
        }
    }
}

async fn run(cli: Cli) -> Result<String, Failure> {
    let format = cli.output;
    cli.check_format()?;
    let connect = async || cli.controller.connect().await;
    match cli.command {
        Command::Host(command) => host::run(command, connect().await?, format).await,
        Command::Top(filter) => top::run(filter, connect().await?, format).await,
        Command::Instance(command) => instance::run(command, connect().await?, format).await,
        Command::Vpc(command) => vpc::run(command, connect().await?, format).await,
        Command::Segment(command) => segment::run(command, connect().await?, format).await,
        Command::Tenant(command) => tenant::run(command, connect().await?, format).await,
        Command::Reservation(command) => reservation::run(command, connect().await?, format).await,
        Command::Capacity => reservation::capacity(connect().await?, format).await,
        Command::Server(command) => server::run(command, connect().await?, format).await,
        Command::Image(command) => image::run(command, connect().await?, format).await,
        Command::SshKey(command) => ssh_key::run(command, connect().await?, format).await,
        Command::PublicAddress(command) => public_address::run(command, connect().await?, format).await,
        Command::Ib(command) => infiniband::run(command, connect().await?, format).await,
        Command::SecurityGroup(command) => security_group::run(command, connect().await?, format).await,
        Command::ExtensionService(command) => extension_service::run(command, connect().await?, format).await,
        Command::Health(command) => health::run(command, connect().await?, format).await,
        Command::Dpu(command) => dpu::run(command, connect().await?, format).await,
        Command::Bmc(command) => bmc_command::run(command, &cli.controller, format).await,
        Command::Rollout(command) => rollout::run(command, connect().await?, format).await,
        Command::Interlock(command) => interlock::run(command, connect().await?, format).await,
        Command::Work(command) => work::run(command, connect().await?, format).await,
        Command::Address(command) => address::run(command, connect().await?, format).await,
        Command::Event(events::EventCommand::List(args)) | Command::Events(args) => {
            events::run(args, connect().await?, format).await
        }
        Command::Token(command) => api_token::run(command, connect().await?, format).await,
        Command::Ui(command) => ui::run(command, connect().await?, format).await,
        Command::Lease(command) => lease::run(command, connect().await?, format).await,
        Command::Firmware(command) => firmware::run(command, connect().await?, format).await,
        Command::Retention(command) => retention::run(command, connect().await?, format).await,
        Command::Driver(command) => driver::run(command, connect().await?, format).await,
        Command::Claim(command) => claim::run(command, connect().await?, format).await,
        Command::Pool(command) => pool::run(command, connect().await?, format).await,
        Command::Rules(command) => rules::run(command, &cli.controller, format).await,
        Command::Backup(args) => backup::run_backup(args, &cli.controller, format).await,
        Command::Restore(args) => backup::run_restore(args, &cli.controller, format).await,
        Command::Resume(args) => backup::run_resume(args, connect().await?, format).await,
        Command::Init(args) => init::run(args, format),
        Command::Pki(args) => pki::run(args, format),
        Command::Man { dir } => manual::write_pages(&dir),
        Command::Completions { shell } => manual::completions(shell),
    }
}

/// A closed pipe (`sitectl … | head`) is not an error.
fn print(text: &str) -> ExitCode {
    if text.is_empty() {
        return ExitCode::SUCCESS;
    }
    match writeln!(io::stdout(), "{}", types::printable(text)) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => ExitCode::from(1),
        _ => ExitCode::SUCCESS,
    }
}
