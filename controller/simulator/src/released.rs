//! Items that exist only because a release has offered them. The product calls none, and each names its successor.

use proto::{
    common::MachineId,
    hardware::{DiskWipe, WipeReport},
};

use crate::host::inventory;

/// Returns the report that all disks of [`crate::inventory_report`] are wiped.
#[must_use]
#[deprecated(note = "make a `WipeReport` from the disks of `inventory_report`")]
pub fn wipe_report(machine: &MachineId) -> WipeReport {
    let wiped = |disk| DiskWipe {
        disk: Some(disk),
        method: "simulated".to_owned(),
        verified_samples: 16,
        ..DiskWipe::default()
    };
    WipeReport {
        disks: inventory(machine, "", "").inventory.unwrap_or_default().disks.into_iter().map(wiped).collect(),
    }
}
