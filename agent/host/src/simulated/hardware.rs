//! What sysfs and procfs show of a fake machine. All models and serials are invented.

use super::fake_adapters;
use crate::blocks::END_BYTES;

pub(super) const DRIVES: [&str; 2] = ["nvme0", "nvme1"];
/// The capacity that a drive reports.
pub(super) const DRIVE_BYTES: u64 = 3_840_000_000_000;
/// The size of its only namespace, which is a file.
pub(super) const VOLUME_BYTES: u64 = 16 << 10;
/// A volume of this size has a middle, which the zeros that a cleaning writes over both ends do not reach.
pub(super) const LARGE_VOLUME_BYTES: u64 = 2 * END_BYTES + VOLUME_BYTES;
/// The PCI address of the first GPU.
pub(super) const FIRST_GPU: &str = "0000:40:00.0";
const MEMORY_KIB: u64 = 1 << 30;

/// Paths and texts. `tag` makes serials unique.
pub(super) fn files(tag: &str, serial: &str, mac: &str) -> Vec<(String, String)> {
    let mut files = Vec::new();
    let mut add = |directory: &str, entries: &[(&str, &str)]| {
        files.extend(entries.iter().map(|(name, text)| (format!("{directory}/{name}"), (*text).to_owned())));
    };
    add("sys/class/dmi/id", &[("sys_vendor", "Simulated"), ("product_name", "GPU server"), ("product_serial", serial)]);
    add("sys/class/dmi/id", &[("board_serial", &format!("SIM{tag}B")), ("chassis_serial", &format!("SIM{tag}C"))]);
    let memory = format!("MemTotal: {MEMORY_KIB} kB\nMemAvailable: {MEMORY_KIB} kB");
    add("proc", &[("cpuinfo", "model name: Simulated CPU"), ("meminfo", &memory)]);
    for cpu in 0..192 {
        let (socket, core) = ((cpu / 96).to_string(), (cpu / 2).to_string());
        let topology = [("physical_package_id", socket.as_str()), ("thread_siblings_list", &core)];
        add(&format!("sys/devices/system/cpu/cpu{cpu}/topology"), &topology);
    }
    add("usr/share/misc", &[("pci.ids", "10de  Simulated\n\t0001  DPU\n\t0002  GPU\n\t0003  HCA")]);
    let nic = [("class", "0x020000"), ("vendor", "0x10de"), ("device", "0x0001"), ("net/eth0/address", mac)];
    add("sys/bus/pci/devices/0000:3b:00.0", &nic);
    for bus in 0x40..0x48 {
        let gpu = [("class", "0x030200"), ("vendor", "0x10de"), ("device", "0x0002")];
        add(&format!("sys/bus/pci/devices/0000:{bus:02x}:00.0"), &gpu);
    }
    for (number, name) in DRIVES.iter().enumerate() {
        let serial = format!("SIM{tag}D{number}");
        let drive = [("transport", "pcie"), ("serial", &serial), ("model", "Simulated NVMe"), ("firmware_rev", "1.0")];
        add(&format!("sys/class/nvme/{name}"), &drive);
        let volume = [("device/serial", serial.as_str()), ("queue/logical_block_size", "512")];
        add(&format!("sys/block/{name}n1"), &volume);
    }
    files.extend(volume_sizes(VOLUME_BYTES));
    files.extend(fake_adapters::files(&fake_adapters::in_all_slots(tag)));
    files
}

/// Returns the paths and texts that show volumes of this size.
pub(super) fn volume_sizes(bytes: u64) -> [(String, String); 2] {
    DRIVES.map(|name| (format!("sys/block/{name}n1/size"), (bytes / 512).to_string()))
}
