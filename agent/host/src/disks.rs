//! The host's disks, from sysfs. Inventory, wipe and installation all use this one list.
//!
//! Left out are optical drives and everything on USB, which is how a BMC attaches virtual media. The flag `removable`
//! decides nothing, as hot-plug bays set it, too. A read-only or empty disk is listed, so that its wipe fails.

use std::{collections::BTreeSet, fs};

use proto::hardware;

use crate::{
    machine::{Machine, shortened},
    nvme,
};

/// The controller's limit for a text of the inventory.
pub(crate) const MAX_TEXT_BYTES: usize = 256;
const SETTLE_SECS: u64 = 120;
/// The disks count as complete once none has come for so long.
const QUIET_SECS: u64 = 2;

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
    /// The kernel's further names of a SCSI drive that it reaches over several ports.
    pub(crate) other_paths: Vec<String>,
    /// What all paths to the drive have in common: NQN or WWID. Empty if it tells none.
    unique_id: String,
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

/// All disks, each once.
pub(crate) fn list(machine: &Machine) -> Vec<Disk> {
    let nvme = machine.names("sys/class/nvme").into_iter().filter_map(|name| nvme_disk(machine, name));
    let others = machine.names("sys/block").into_iter().filter_map(|name| other_disk(machine, name));
    let mut paths: Vec<Disk> = nvme.chain(others).collect();
    // Of the paths to a drive, the first that works stands for it.
    paths.sort_by_cached_key(|path| !matches!(state(machine, &path.directory).as_str(), "" | "live" | "running"));
    let mut disks: Vec<Disk> = Vec::new();
    for path in paths {
        match disks.iter_mut().find(|disk| disk.is_same(&path)) {
            Some(_) if path.interface == Interface::Nvme => {}
            Some(disk) => disk.other_paths.push(path.name),
            None => disks.push(path),
        }
    }
    disks
}

fn state(machine: &Machine, directory: &str) -> String {
    machine.text(format!("{directory}/state"))
}

fn nvme_disk(machine: &Machine, name: String) -> Option<Disk> {
    let directory = format!("sys/class/nvme/{name}");
    let [unique_id, serial] = subsystem(machine, &directory);
    let is_local = machine.text(format!("{directory}/transport")) == "pcie";
    is_local.then(|| Disk { name, interface: Interface::Nvme, serial, other_paths: Vec::new(), unique_id, directory })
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
    let unique_id = if name.starts_with("sd") { machine.text(format!("{directory}/wwid")) } else { String::new() };
    Some(Disk { name, interface, serial, other_paths: Vec::new(), unique_id, directory })
}

/// What the controllers and namespaces of one NVMe drive have in common.
fn subsystem(machine: &Machine, directory: &str) -> [String; 2] {
    ["subsysnqn", "serial"].map(|file| machine.text(format!("{directory}/{file}")))
}

/// Changes when a disk is added, removed or swapped. Sends no command to a disk.
pub(crate) fn fingerprint(machine: &Machine) -> Vec<String> {
    list(machine).into_iter().map(|disk| format!("{} {}", disk.name, disk.serial)).collect()
}

/// Whether the kernel is still starting an NVMe controller, whose serial it may not know yet.
pub(crate) fn is_one_starting(machine: &Machine) -> bool {
    let mut states =
        machine.names("sys/class/nvme").into_iter().map(|name| state(machine, &format!("sys/class/nvme/{name}")));
    states.any(|state| matches!(state.as_str(), "new" | "connecting" | "resetting"))
}

/// Waits up to two minutes while NVMe controllers start, or block devices come one after the other.
pub(crate) fn settle(machine: &Machine) {
    for _ in 0..SETTLE_SECS / QUIET_SECS {
        let (was_starting, before) = (is_one_starting(machine), machine.names("sys/block"));
        machine.pause(QUIET_SECS);
        if !was_starting && !is_one_starting(machine) && machine.names("sys/block") == before {
            return;
        }
    }
}

impl Disk {
    /// Whether `other` is this drive, perhaps over another path, or under a new name after a reset.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        let has_id = !self.unique_id.is_empty() || (self.interface == Interface::Nvme && !self.serial.is_empty());
        self.serial == other.serial && (self.name == other.name || (has_id && self.unique_id == other.unique_id))
    }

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
        // Without multipath, a namespace has a block device for each controller.
        let mut ids = BTreeSet::new();
        let is_first = |name: &String| {
            let id = machine.text(format!("sys/block/{name}/nsid"));
            id.is_empty() || ids.insert(id)
        };
        machine.names("sys/block").into_iter().filter(belongs).filter(is_first).map(volume).collect()
    }

    pub(crate) fn describe(&self, machine: &Machine) -> hardware::Disk {
        let mut disk = self.describe_by_kernel(machine);
        if self.interface == Interface::Nvme {
            let action = format_args!("identify the disk {} ({})", self.serial, self.name);
            let identity = machine.logged(action, nvme::Identity::read(machine, &self.name));
            let capacity = identity.map(|identity| identity.total_bytes).filter(|bytes| *bytes > 0);
            if let Some(capacity) = capacity {
                disk.unallocated_bytes = capacity.saturating_sub(disk.size_bytes);
                disk.size_bytes = capacity;
            }
        }
        disk
    }

    /// Sends no command to the drive, so it lacks the capacity outside an NVMe drive's namespaces.
    pub(crate) fn describe_by_kernel(&self, machine: &Machine) -> hardware::Disk {
        let first_of = |files: [&str; 2]| {
            let mut texts = files.into_iter().map(|file| machine.text(format!("{}/{file}", self.directory)));
            shortened(&texts.find(|text| !text.is_empty()).unwrap_or_default(), MAX_TEXT_BYTES)
        };
        let volumes = self.volumes(machine);
        hardware::Disk {
            serial: shortened(&self.serial, MAX_TEXT_BYTES),
            model: first_of(["model", "name"]),
            size_bytes: machine.nominal_bytes(volumes.iter().map(|volume| volume.bytes).sum()),
            interface: format!("{:?}", self.interface).to_lowercase(),
            device: self.name.clone(),
            firmware: first_of(["firmware_rev", "rev"]),
            sector_bytes: volumes.first().and_then(|first| first.sector_bytes.try_into().ok()).unwrap_or(0),
            unallocated_bytes: 0,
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

    #[test]
    fn of_two_paths_to_a_drive_one_that_works_is_listed() {
        let host = Host::new();
        for (controller, namespace, state) in [("nvme0", "nvme0n1", "dead"), ("nvme1", "nvme1n1", "live")] {
            host.nvme(controller, "N1", &[namespace]);
            host.write(&format!("sys/class/nvme/{controller}/state"), state);
            host.write(&format!("sys/block/{namespace}/nsid"), "1");
        }
        // The volumes of some RAID controllers share a serial.
        for (name, wwid) in [("sda", "naa.1"), ("sdb", "naa.1"), ("sdc", "naa.2"), ("sdd", ""), ("sde", "")] {
            host.scsi(name, "S");
            host.write(&format!("sys/block/{name}/device/wwid"), wwid);
        }
        host.write("sys/block/sda/device/state", "offline");
        let machine = host.machine(|_| fails(1, ""));
        let disks = list(&machine);
        assert_eq!(disks.iter().map(|disk| &disk.name).collect::<Vec<_>>(), ["nvme1", "sdb", "sdc", "sdd", "sde"]);
        assert_eq!((disks[0].volumes(&machine).len(), &disks[1].other_paths[..]), (1, &["sda".to_owned()][..]));
    }
}
