//! The work of `host-agent`, the program of the discovery image. See `docs/boot.md` and `docs/wipes.md`.
//!
//! On the admin network it works for the controller (`discovery`): attestation, inventory, wipe and validation. On a tenant's network
//! it works through the DPU's metadata service (`installer`). It does nothing without the kernel arguments of the boot
//! service, and reaches files and programs only through `machine`, which tests and `simulated` replace.

mod arguments;
mod blocking;
mod blocks;
mod controller;
mod discovery;
mod disks;
#[cfg(test)]
mod fake;
mod firmware;
mod http;
mod infiniband;
mod install;
mod installer;
mod inventory;
mod machine;
mod measured_boot;
mod nvme;
mod output;
mod pci;
mod program;
#[cfg(feature = "simulated")]
pub mod simulated;
mod supernics;
mod tpm;
mod unsent_log;
mod validation;
mod wipe;

use anyhow::{Result, bail};

use crate::{
    arguments::{Arguments, Network},
    blocking::finish,
    machine::Machine,
};
pub use crate::{
    controller::{Answer, Call},
    machine::log,
};

/// Works on this machine until it has to restart, and restarts it.
///
/// # Errors
/// Outside the discovery image, or if its kernel arguments or certificates cannot be used.
pub fn run() -> Result<()> {
    run_on(&Machine::real())
}

fn run_on(machine: &Machine) -> Result<()> {
    let Some(arguments) = Arguments::parse(&machine.text("proc/cmdline"))? else {
        bail!("this is not the discovery image: the kernel has no `rackgate.*` arguments");
    };
    match &arguments.network {
        Network::Admin(admin) => match controller::Connection::enrol(machine, admin)? {
            Some(mut connection) => finish(discovery::serve(machine, &mut connection, &admin.machine_id)),
            None => machine.log("restarting to get new credentials"),
        },
        Network::Tenant { metadata } => {
            finish(installer::serve(machine, &installer::Curl { machine, metadata, mac: arguments.mac }));
        }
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
        let error = super::run_on(&host.machine(|line| panic!("ran {line}"))).unwrap_err();
        assert!(error.to_string().starts_with("this is not the discovery image"), "{error}");
        assert!(host.has_old_data("sda"));
    }
}
