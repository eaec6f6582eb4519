//! `host-agent`, the program of the discovery image. See `docs/boot.md`.

use std::process::ExitCode;

const HELP: &str = "host-agent runs in the discovery image, where it wipes and writes the host's disks.
It takes its settings from the kernel arguments `rackgate.*`, and does nothing without them.

Usage: host-agent [--help | --version]";

fn main() -> ExitCode {
    let result = match std::env::args_os().nth(1) {
        None => host_agent::run(),
        Some(option) if option == "--version" || option == "-V" => {
            println!("host-agent {}", env!("CARGO_PKG_VERSION"));
            Ok(())
        }
        Some(option) if option == "--help" || option == "-h" => {
            println!("{HELP}");
            Ok(())
        }
        Some(_) => {
            eprintln!("{HELP}");
            return ExitCode::from(2);
        }
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            host_agent::log(format_args!("{error:#}"));
            ExitCode::FAILURE
        }
    }
}
