//! PCI devices, from sysfs.

use crate::machine::Machine;

/// Class and subclass of controllers that can have disks: SCSI, RAID, SATA, SAS and NVMe.
const STORAGE: [&str; 5] = ["0100", "0104", "0106", "0107", "0108"];
/// Management and placeholder endpoints of Broadcom's PCIe switches. They can have a storage class, but no disks.
const SWITCH_ENDPOINTS: [&str; 2] = ["1000:00b2", "1000:02b2"];

pub(crate) struct Device {
    pub(crate) address: String,
    /// Class and subclass: four hex digits.
    pub(crate) class: String,
    pub(crate) vendor: String,
    pub(crate) device: String,
}

impl Device {
    fn ids(&self) -> String {
        format!("{}:{}", self.vendor, self.device)
    }

    fn listed<'a>(&self, names: &'a str) -> Option<(&'a str, &'a str)> {
        let mut lines = names.lines();
        let vendor = lines.find_map(|line| line.strip_prefix(self.vendor.as_str())?.strip_prefix("  "));
        let mut devices = lines.map_while(|line| line.strip_prefix('\t'));
        vendor.zip(devices.find_map(|line| line.strip_prefix(self.device.as_str())?.strip_prefix("  ")))
    }

    /// Its name in the text of `pci.ids`, or else its ids.
    pub(crate) fn model(&self, names: &str) -> String {
        self.listed(names).map_or_else(|| self.ids(), |(vendor, device)| format!("{vendor} {device}"))
    }

    /// Vendor and model apart.
    pub(crate) fn names(&self, names: &str) -> (String, String) {
        self.listed(names)
            .map_or_else(|| (self.vendor.clone(), self.ids()), |(vendor, device)| (vendor.into(), device.into()))
    }

    /// A path below its directory in sysfs.
    pub(crate) fn file(&self, name: &str) -> String {
        format!("sys/bus/pci/devices/{}/{name}", self.address)
    }
}

/// All devices but virtual functions.
pub(crate) fn devices(machine: &Machine) -> Vec<Device> {
    let device = |address: String| {
        let digits = |name: &str| -> String {
            machine.text(format!("sys/bus/pci/devices/{address}/{name}")).chars().skip(2).take(4).collect()
        };
        Device { class: digits("class"), vendor: digits("vendor"), device: digits("device"), address }
    };
    let all = machine.names("sys/bus/pci/devices").into_iter().map(device);
    all.filter(|device| !machine.path(device.file("physfn")).exists()).collect()
}

/// A message for each storage controller whose disks this image cannot see.
pub(crate) fn storage_without_driver(machine: &Machine) -> Vec<String> {
    devices(machine)
        .iter()
        .filter(|device| STORAGE.contains(&device.class.as_str()) && !SWITCH_ENDPOINTS.contains(&device.ids().as_str()))
        .filter(|device| !machine.path(device.file("driver")).exists())
        .map(|device| {
            format!("the storage controller {} ({}) has no working driver in the image", device.address, device.ids())
        })
        .collect()
}
