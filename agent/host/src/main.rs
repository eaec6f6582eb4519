//! `host-agent`, the program of the discovery image. See `docs/discovery-image.md`.
//!
//! On the admin network it works for the controller (`discovery`): inventory, wipe and validation. On a tenant's network
//! it works through the DPU's metadata service (`installer`). It does nothing without the kernel arguments of the boot
//! service, and reaches files and programs only through `machine`, which tests replace.

mod arguments;
mod blocks;
mod controller;
mod discovery;
mod disks;
#[cfg(test)]
mod fake;
mod http;
mod install;
mod installer;
mod inventory;
mod machine;
mod nvme;
mod pci;
mod validation;
mod wipe;

use std::process::ExitCode;

use anyhow::{Result, bail};

use crate::{
    arguments::{Arguments, Network},
    machine::{Machine, log},
};

const HELP: &str = "host-agent runs in the discovery image, where it wipes and writes the host's disks.
It takes its settings from the kernel arguments `rackgate.*`, and does nothing without them.

Usage: host-agent [--help | --version]";

fn main() -> ExitCode {
    let result = match std::env::args_os().nth(1) {
        None => run(&Machine::real()),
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
            log(format_args!("{error:#}"));
            ExitCode::FAILURE
        }
    }
}

/// Works until the host has to restart, and restarts it.
fn run(machine: &Machine) -> Result<()> {
    let Some(arguments) = Arguments::parse(&machine.text("proc/cmdline"))? else {
        bail!("this is not the discovery image: the kernel has no `rackgate.*` arguments");
    };
    match &arguments.network {
        Network::Admin(admin) => match controller::Connection::enrol(machine, admin)? {
            Some(mut connection) => discovery::serve(machine, &mut connection, &admin.machine_id),
            None => log("restarting to get new credentials"),
        },
        Network::Tenant { metadata } => installer::serve(machine, metadata, arguments.mac),
    }
    machine.run("reboot", &["-f"]).map(drop)
}

#[cfg(test)]
mod tests {
    use crate::fake::Host;

    #[test]
    fn outside_the_image_no_program_is_run() {
        let host = Host::new();
        host.write("proc/cmdline", "root=/dev/vda1 quiet");
        host.sata("sda", "S1");
        let error = super::run(&host.machine(|line| panic!("ran {line}"))).unwrap_err();
        assert!(error.to_string().starts_with("this is not the discovery image"), "{error}");
        assert!(host.has_old_data("sda"));
    }
}
