//! A host's hardware in words, for `sitectl` and the web UI.

use proto::{hardware::Disk, site::HostHardware};
use types::Components;

use super::stored::{bill_of_materials, has_only_4k_sectors};

const ONLY_4K: &str = "no disk has 512 bytes, so only images that are made for 4096 can be installed";

/// Names with their values, without the disks; those without a value are left out.
#[must_use]
pub fn overview(hardware: &HostHardware) -> Vec<(&'static str, String)> {
    let system = hardware.system.clone().unwrap_or_default();
    let inventory = hardware.inventory.clone().unwrap_or_default();
    let bill = bill_of_materials(&system, &inventory);
    let counted = |groups: &[Components]| {
        let text = |group: &Components| match group.model.as_str() {
            "" => group.count.to_string(),
            model => format!("{} x {model}", group.count),
        };
        groups.iter().map(text).collect::<Vec<_>>().join(", ")
    };
    let cores: u64 = inventory.processors.iter().map(|one| u64::from(one.cores)).sum();
    let cores = if cores == 0 { String::new() } else { format!(" ({cores} cores)") };
    let mut lines = vec![
        ("system", format!("{} {}", system.vendor, system.model).trim().to_owned()),
        ("system serial", system.serial),
        ("board serial", system.board_serial),
        ("chassis serial", system.chassis_serial),
        ("serial mismatch", hardware.serial_mismatch.clone()),
        ("SKU", hardware.sku.clone()),
        ("SKU mismatch", hardware.sku_mismatch.clone()),
        ("processors", format!("{}{cores}", counted(&bill.processors))),
        ("memory", if inventory.memory_bytes == 0 { String::new() } else { format!("{} GiB", bill.memory_gib) }),
        ("NICs", counted(&bill.nics)),
        ("GPUs", counted(&bill.gpus)),
        ("GPU serials", hardware.gpu_serials.join(", ")),
        ("sectors", if has_only_4k_sectors(&inventory) { ONLY_4K } else { "" }.to_owned()),
    ];
    lines.retain(|(_, value)| !value.is_empty());
    lines
}

/// The disks of the inventory and the missing ones, each with what needs attention; empty for nothing.
#[must_use]
pub fn disk_overview(hardware: &HostHardware) -> Vec<(&Disk, &'static str)> {
    let mut all: Vec<_> = hardware.inventory.iter().flat_map(|all| &all.disks).map(|disk| (disk, "")).collect();
    // A wipe report can be newer than the inventory.
    for (disks, status) in [(&hardware.missing_disks, "missing"), (&hardware.new_disks, "new, not wiped")] {
        for disk in disks {
            match all.iter_mut().find(|(listed, status)| *listed == disk && status.is_empty()) {
                Some((_, listed)) => *listed = status,
                None => all.push((disk, status)),
            }
        }
    }
    all
}
