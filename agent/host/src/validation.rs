//! Machine validation: checks of the disks that change nothing.

use anyhow::{Result, ensure};

use crate::{
    blocks::Blocks,
    disks::{self, Disk},
    machine::{Machine, QUERY_SECS, shortened},
    pci,
};

/// The bit of smartctl's exit status that means "disk failing". Others also mean that a disk has no SMART.
const SMART_FAILING: i32 = 0b1000;

/// What is wrong with the host; nothing if it passes.
pub(crate) fn faults(machine: &Machine) -> Vec<String> {
    disks::settle(machine);
    let mut faults = pci::storage_without_driver(machine);
    for disk in disks::list(machine) {
        if let Err(error) = check(machine, &disk) {
            faults.push(format!("disk {} ({}): {error:#}", disk.serial, disk.name));
        }
    }
    faults
}

fn check(machine: &Machine, disk: &Disk) -> Result<()> {
    let output = machine.output_within(QUERY_SECS, "smartctl", &["--health", &machine.device(&disk.name)])?;
    let status = output.status;
    if let Some(status @ 1..) = status {
        // It prints its errors on standard output, after three lines about itself.
        let text = String::from_utf8_lossy(&output.stdout).lines().skip(3).collect::<Vec<_>>().join(" ");
        let text = shortened(&format!("{} {text}", output.stderr), 300);
        machine.log(format_args!("disk {} ({}): smartctl ended with status {status}: {text}", disk.serial, disk.name));
    }
    ensure!(status.is_some_and(|status| status & SMART_FAILING == 0), "fails its SMART health check");
    let volumes = disk.volumes(machine);
    ensure!(!volumes.is_empty(), "has no namespace");
    volumes.iter().try_for_each(|volume| Blocks::open(machine, volume, false)?.read_samples())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{Host, fails};

    #[test]
    fn failing_and_unreadable_disks_are_named() {
        let host = Host::new();
        for (name, serial) in [("sda", "GOOD"), ("sdb", "WORN"), ("sdc", "UNREADABLE"), ("sdd", "NOSMART")] {
            host.sata(name, serial);
        }
        host.write("dev/sdc", "");
        // Exit statuses as in smartctl(8).
        let machine = host.machine(|line| match line.rsplit('/').next() {
            Some("sdb") => fails(8, ""),
            Some("sdd") => fails(4, ""),
            _ => fails(0, ""),
        });
        let faults = faults(&machine);
        assert_eq!(faults.len(), 2, "{faults:?}");
        assert_eq!(faults[0], "disk WORN (sdb): fails its SMART health check");
        assert!(faults[1].starts_with("disk UNREADABLE (sdc): cannot read sdc at byte 0"), "{faults:?}");
        assert!(host.has_old_data("sda"));
    }
}
