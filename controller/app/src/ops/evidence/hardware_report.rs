//! Checks and normalises the inventories and wipe reports of discovery images.

use proto::{
    hardware::{Disk, DiskWipe, Inventory, WipeReport},
    machine_discovery::DiscoveryInfo,
    site::SystemInfo,
};

use crate::ops::{
    error::{OpError, invalid},
    fields::{check_length, cut, one_line},
};

/// Limit for serials, models and other texts, in bytes.
const MAX_TEXT_BYTES: usize = 256;
/// Characters of a disk's error that are kept.
const MAX_ERROR_LENGTH: usize = 1_024;
/// Refused methods of one disk that are kept.
const MAX_REFUSED: usize = 16;
/// So many open questions about one disk are kept.
const MAX_UNKNOWN: usize = 4;
/// Limit for each list of components.
pub(super) const MAX_COMPONENTS: usize = 1_024;

pub(super) fn parse_system(info: &DiscoveryInfo) -> Result<SystemInfo, OpError> {
    let mut dmi = info.dmi_data.clone().unwrap_or_default();
    let mut architecture = info.machine_type.clone();
    normalise("info", [("machine_type", &mut architecture)])?;
    let texts = [
        ("sys_vendor", &mut dmi.sys_vendor),
        ("product_name", &mut dmi.product_name),
        ("product_serial", &mut dmi.product_serial),
        ("board_serial", &mut dmi.board_serial),
        ("chassis_serial", &mut dmi.chassis_serial),
        ("bios_version", &mut dmi.bios_version),
    ];
    normalise("info.dmi_data", texts)?;
    Ok(SystemInfo {
        vendor: dmi.sys_vendor,
        model: dmi.product_name,
        serial: dmi.product_serial,
        board_serial: dmi.board_serial,
        chassis_serial: dmi.chassis_serial,
        bios_version: dmi.bios_version,
        architecture,
    })
}

pub(super) fn parse_inventory(reported: &Inventory) -> Result<Inventory, OpError> {
    let mut inventory = reported.clone();
    each("inventory.processors", &mut inventory.processors, |at, one| normalise(at, [("model", &mut one.model)]))?;
    each("inventory.disks", &mut inventory.disks, normalise_disk)?;
    each("inventory.nics", &mut inventory.nics, |at, one| {
        normalise(at, [("mac", &mut one.mac), ("model", &mut one.model), ("pci_address", &mut one.pci_address)])
    })?;
    each("inventory.gpus", &mut inventory.gpus, |at, one| {
        normalise(at, [("model", &mut one.model), ("pci_address", &mut one.pci_address), ("serial", &mut one.serial)])
    })?;
    Ok(inventory)
}

/// A long error is cut, not refused: the failure has to be recorded.
pub(super) fn parse_wipes(reported: &WipeReport) -> Result<Vec<DiskWipe>, OpError> {
    let mut wipes = reported.disks.clone();
    each("wipe.disks", &mut wipes, |at, wipe| {
        let at_disk = format!("{at}.disk");
        normalise_disk(&at_disk, wipe.disk.as_mut().ok_or_else(|| invalid(at_disk.as_str(), "is missing"))?)?;
        if !wipe.error.is_empty() {
            let error = cut(&wipe.error, MAX_ERROR_LENGTH);
            wipe.error = if error.is_empty() { "the image does not say why".to_owned() } else { error };
        }
        wipe.refused.truncate(MAX_REFUSED);
        for refused in &mut wipe.refused {
            refused.method = cut(&refused.method, MAX_TEXT_BYTES);
            refused.reason = cut(&refused.reason, MAX_TEXT_BYTES);
        }
        wipe.unknown.truncate(MAX_UNKNOWN);
        for what in &mut wipe.unknown {
            *what = cut(what, MAX_TEXT_BYTES);
        }
        normalise(at, [("method", &mut wipe.method)])
    })?;
    Ok(wipes)
}

fn normalise_disk(at: &str, disk: &mut Disk) -> Result<(), OpError> {
    let Disk { serial, model, interface, device, firmware, size_bytes: _, sector_bytes: _, unallocated_bytes: _ } =
        disk;
    let texts =
        [("serial", serial), ("model", model), ("interface", interface), ("device", device), ("firmware", firmware)];
    normalise(at, texts)
}

fn each<T>(field: &str, list: &mut [T], check: impl Fn(&str, &mut T) -> Result<(), OpError>) -> Result<(), OpError> {
    if list.len() > MAX_COMPONENTS {
        return Err(invalid(field, format_args!("has more than {MAX_COMPONENTS} entries")));
    }
    list.iter_mut().enumerate().try_for_each(|(place, one)| check(&format!("{field}[{place}]"), one))
}

fn normalise<const N: usize>(at: &str, texts: [(&str, &mut String); N]) -> Result<(), OpError> {
    for (name, text) in texts {
        check_length(&format_args!("{at}.{name}"), text, MAX_TEXT_BYTES)?;
        *text = one_line(text);
    }
    Ok(())
}
