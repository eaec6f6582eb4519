//! The host's disks, from sysfs. Inventory, wipe and installation all use this one list.
//!
//! Left out are optical drives and everything on USB, which is how a BMC attaches virtual media. The flag `removable`
//! decides nothing, as hot-plug bays set it, too. A read-only or empty disk is listed, so that its wipe fails.

use std::fs;

use proto::hardware;

use crate::{
    machine::{Machine, shortened},
    nvme,
};

/// The controller's limit for a text of the inventory.
pub(crate) const MAX_TEXT_BYTES: usize = 256;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Interface {
    Nvme,
    Sata,
    Sas,
    /// Other SCSI devices, such as volumes of a RAID controller.
    Scsi,
    Virtio,
    Other,
}

/// A physical drive.
#[derive(Debug, Clone)]
pub(crate) struct Disk {
    /// The kernel's name; of an NVMe drive, its controller's.
    pub(crate) name: String,
    pub(crate) interface: Interface,
    pub(crate) serial: String,
    /// Its directory in sysfs.
    directory: String,
}

/// A block device: a whole disk, or a namespace of an NVMe drive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Volume {
    pub(crate) name: String,
    pub(crate) bytes: u64,
    pub(crate) sector_bytes: u64,
}

/// All disks.
pub(crate) fn list(machine: &Machine) -> Vec<Disk> {
    let mut disks: Vec<Disk> = Vec::new();
    for name in machine.names("sys/class/nvme") {
        let directory = format!("sys/class/nvme/{name}");
        // A drive can have several controllers.
        let known = disks.iter().any(|disk| subsystem(machine, &disk.directory) == subsystem(machine, &directory));
        if !known && machine.text(format!("{directory}/transport")) == "pcie" {
            let serial = machine.text(format!("{directory}/serial"));
            disks.push(Disk { name, interface: Interface::Nvme, serial, directory });
        }
    }
    disks.extend(machine.names("sys/block").into_iter().filter_map(|name| other_disk(machine, name)));
    disks
}

fn other_disk(machine: &Machine, name: String) -> Option<Disk> {
    let directory = format!("sys/block/{name}/device");
    // Loop, RAM and mapped devices have no such link.
    let device = fs::canonicalize(machine.path(&directory)).ok()?;
    let on_usb = device
        .iter()
        .any(|part| part.to_string_lossy().strip_prefix("usb").is_some_and(|bus| bus.parse::<u32>().is_ok()));
    let is_mmc_boot_area = name.starts_with("mmcblk") && name.contains("boot");
    if on_usb || is_mmc_boot_area || ["nvme", "sr", "fd"].iter().any(|prefix| name.starts_with(prefix)) {
        return None;
    }
    let (interface, serial) = if name.starts_with("sd") {
        let interface =
            match (machine.text(format!("{directory}/vendor")).as_str(), device.join("sas_address").exists()) {
                ("ATA", _) => Interface::Sata,
                (_, true) => Interface::Sas,
                _ => Interface::Scsi,
            };
        // The page Unit Serial Number, after its header.
        let page = fs::read(device.join("vpd_pg80")).unwrap_or_default();
        (interface, String::from_utf8_lossy(page.get(4..).unwrap_or_default()).trim_matches([' ', '\0']).to_owned())
    } else if name.starts_with("vd") {
        (Interface::Virtio, machine.text(format!("sys/block/{name}/serial")))
    } else {
        (Interface::Other, machine.text(format!("{directory}/serial")))
    };
    Some(Disk { name, interface, serial, directory })
}

/// What the controllers and namespaces of one NVMe drive have in common.
fn subsystem(machine: &Machine, directory: &str) -> [String; 2] {
    ["subsysnqn", "serial"].map(|file| machine.text(format!("{directory}/{file}")))
}

/// Changes when a disk is added, removed or swapped. Sends no command to a disk.
pub(crate) fn fingerprint(machine: &Machine) -> Vec<String> {
    list(machine).into_iter().map(|disk| format!("{} {}", disk.name, disk.serial)).collect()
}

/// Waits up to two minutes for NVMe controllers that the kernel is still starting.
pub(crate) fn settle(machine: &Machine) {
    let is_starting = |name: &String| {
        matches!(machine.text(format!("sys/class/nvme/{name}/state")).as_str(), "new" | "connecting" | "resetting")
    };
    for _ in 0..120 {
        if !machine.names("sys/class/nvme").iter().any(is_starting) {
            return;
        }
        machine.pause(1);
    }
}

impl Disk {
    /// Its block devices as they are now.
    pub(crate) fn volumes(&self, machine: &Machine) -> Vec<Volume> {
        let belongs = |name: &String| {
            if self.interface != Interface::Nvme {
                return *name == self.name;
            }
            // With multipath, the numbers in a namespace's name need not be its controller's, and each path is hidden.
            name.starts_with("nvme")
                && machine.text(format!("sys/block/{name}/hidden")) != "1"
                && subsystem(machine, &format!("sys/block/{name}/device")) == subsystem(machine, &self.directory)
        };
        let volume = |name: String| {
            let number = |file: &str| machine.text(format!("sys/block/{name}/{file}")).parse::<u64>().unwrap_or(0);
            Volume { bytes: number("size") * 512, sector_bytes: number("queue/logical_block_size"), name }
        };
        machine.names("sys/block").into_iter().filter(belongs).map(volume).collect()
    }

    pub(crate) fn describe(&self, machine: &Machine) -> hardware::Disk {
        let first_of = |files: [&str; 2]| {
            let mut texts = files.into_iter().map(|file| machine.text(format!("{}/{file}", self.directory)));
            shortened(&texts.find(|text| !text.is_empty()).unwrap_or_default(), MAX_TEXT_BYTES)
        };
        let identity = (self.interface == Interface::Nvme).then(|| nvme::Identity::read(machine, &self.name).ok());
        let capacity = identity.flatten().map(|identity| identity.total_bytes).filter(|bytes| *bytes > 0);
        hardware::Disk {
            serial: shortened(&self.serial, MAX_TEXT_BYTES),
            model: first_of(["model", "name"]),
            size_bytes: capacity.unwrap_or_else(|| self.volumes(machine).iter().map(|volume| volume.bytes).sum()),
            interface: format!("{:?}", self.interface).to_lowercase(),
            device: self.name.clone(),
            firmware: first_of(["firmware_rev", "rev"]),
            sector_bytes: self
                .volumes(machine)
                .first()
                .and_then(|first| first.sector_bytes.try_into().ok())
                .unwrap_or(0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{DISK_BYTES, Host, fails};

    #[test]
    fn drives_are_listed_once_and_virtual_media_never() {
        let host = Host::new();
        host.nvme("nvme0", "N1", &["nvme3n1", "nvme3n2", "nvme3c0n1"]);
        host.write("sys/block/nvme3c0n1/hidden", "1");
        host.nvme("nvme1", "N1", &[]);
        host.nvme("nvme2", "N2", &[]);
        host.sata("sda", "HOTPLUG");
        host.write("sys/block/sda/removable", "1");
        host.scsi("sdb", "SAS1");
        host.write("sys/block/sdb/device/sas_address", "0x5000c500");
        host.volume("sdc", "usb1/1-14/host7");
        host.volume("sr0", "ata2/host1");
        host.write("sys/block/loop0/size", "8");
        let machine = host.machine(|_| fails(1, ""));
        let found: Vec<_> = list(&machine).iter().map(|disk| disk.describe(&machine)).collect();
        let found: Vec<_> = found
            .iter()
            .map(|disk| (disk.serial.as_str(), disk.interface.as_str(), disk.size_bytes / DISK_BYTES))
            .collect();
        assert_eq!(found, [("N1", "nvme", 2), ("N2", "nvme", 0), ("HOTPLUG", "sata", 1), ("SAS1", "sas", 1)]);
    }
}
