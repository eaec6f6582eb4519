//! The host's hardware, from sysfs, procfs and dmidecode.

use std::collections::{BTreeMap, BTreeSet};

use proto::{
    hardware::{Gpu, Inventory, Nic, Processor},
    machine_discovery::{DiscoveryInfo, DmiData},
};

use crate::{
    disks::{self, MAX_TEXT_BYTES},
    infiniband,
    machine::{Machine, QUERY_SECS, shortened},
    pci,
};

/// NVIDIA, AMD and Intel. A VGA controller of another vendor is the BMC's.
const GPU_VENDORS: [&str; 3] = ["10de", "1002", "8086"];

pub(crate) fn collect(machine: &Machine) -> DiscoveryInfo {
    let dmi = |name: &str| shortened(&machine.text(format!("sys/class/dmi/id/{name}")), MAX_TEXT_BYTES);
    let (devices, names) = (pci::devices(machine), machine.text("usr/share/misc/pci.ids"));
    let modules = dmidecode(machine, &["--type", "17"]).and_then(|text| installed_memory(&text));
    let inventory = Inventory {
        processors: processors(machine),
        memory_bytes: modules.or_else(|| machine.memory("MemTotal")).unwrap_or(0),
        disks: disks::list(machine).iter().map(|disk| disk.describe(machine)).collect(),
        nics: devices
            .iter()
            .filter(|device| device.class.starts_with("02"))
            .flat_map(|device| nics(machine, device, &names))
            .collect(),
        gpus: devices
            .iter()
            .filter(|device| is_gpu(device))
            .map(|device| Gpu {
                model: device.model(&names),
                pci_address: device.address.clone(),
                serial: String::new(),
            })
            .collect(),
    };
    DiscoveryInfo {
        machine_type: std::env::consts::ARCH.to_owned(),
        dmi_data: Some(DmiData {
            board_name: dmi("board_name"),
            board_version: dmi("board_version"),
            bios_version: dmi("bios_version"),
            product_serial: dmi("product_serial"),
            board_serial: dmi("board_serial"),
            chassis_serial: dmi("chassis_serial"),
            bios_date: dmi("bios_date"),
            product_name: dmi("product_name"),
            sys_vendor: dmi("sys_vendor"),
        }),
        infiniband_interfaces: devices.iter().flat_map(|device| infiniband::ports(machine, device, &names)).collect(),
        inventory: Some(inventory),
        ..Default::default()
    }
}

fn dmidecode(machine: &Machine, arguments: &[&str]) -> Option<String> {
    machine.logged("read the DMI tables", machine.run_within(QUERY_SECS, "dmidecode", arguments))
}

/// Display controllers, and processing accelerators such as AMD's Instinct.
fn is_gpu(device: &pci::Device) -> bool {
    (device.class.starts_with("03") || device.class == "1200") && GPU_VENDORS.contains(&device.vendor.as_str())
}

/// One for each port; one without a MAC address if the image has no driver.
fn nics(machine: &Machine, device: &pci::Device, names: &str) -> Vec<Nic> {
    // A virtio device lies between the PCI function and its port.
    let virtio = machine.names(device.file("")).into_iter().find(|name| name.starts_with("virtio"));
    let ports = device.file(&virtio.map_or("net".to_owned(), |virtio| format!("{virtio}/net")));
    let mut macs: Vec<String> =
        machine.names(&ports).iter().map(|port| machine.text(format!("{ports}/{port}/address"))).collect();
    if macs.is_empty() {
        macs.push(String::new());
    }
    macs.into_iter().map(|mac| Nic { mac, model: device.model(names), pci_address: device.address.clone() }).collect()
}

/// One for each socket.
fn processors(machine: &Machine) -> Vec<Processor> {
    let mut sockets: BTreeMap<String, (BTreeSet<String>, u32)> = BTreeMap::new();
    for cpu in machine.names("sys/devices/system/cpu") {
        let topology = |file: &str| machine.text(format!("sys/devices/system/cpu/{cpu}/topology/{file}"));
        let socket = topology("physical_package_id");
        if !socket.is_empty() {
            let (cores, threads) = sockets.entry(socket).or_default();
            cores.insert(topology("thread_siblings_list"));
            *threads += 1;
        }
    }
    let info = machine.text("proc/cpuinfo");
    let named = info.lines().find_map(|line| Some(line.strip_prefix("model name")?.split_once(':')?.1.to_owned()));
    // On ARM only the firmware knows the name.
    let model = named.or_else(|| dmidecode(machine, &["--string", "processor-version"])).unwrap_or_default();
    let model = shortened(model.lines().next().unwrap_or_default(), MAX_TEXT_BYTES);
    let processor = |(cores, threads): (BTreeSet<String>, u32)| Processor {
        model: model.clone(),
        cores: u32::try_from(cores.len()).unwrap_or(u32::MAX),
        threads,
    };
    sockets.into_values().map(processor).collect()
}

/// The sum of the modules in the output of `dmidecode --type 17`.
fn installed_memory(text: &str) -> Option<u64> {
    let size = |line: &str| {
        let (number, unit) = line.trim().strip_prefix("Size: ")?.split_once(' ')?;
        let shift = match unit {
            "MB" | "MiB" => 20,
            "GB" | "GiB" => 30,
            "TB" | "TiB" => 40,
            _ => return None,
        };
        Some(number.parse::<u64>().ok()? << shift)
    };
    Some(text.lines().filter_map(size).sum::<u64>()).filter(|bytes| *bytes > 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{Host, fails, prints};

    #[test]
    fn a_server_is_described_by_its_parts() {
        let host = Host::new();
        host.write("sys/class/dmi/id/product_serial", " SYS1 \n");
        host.write("proc/cpuinfo", "processor\t: 0\nmodel name\t: Example CPU\n");
        host.write("proc/meminfo", "MemTotal:        1000 kB\n");
        for cpu in 0..8 {
            let topology = format!("sys/devices/system/cpu/cpu{cpu}/topology");
            host.write(&format!("{topology}/physical_package_id"), (cpu / 4).to_string());
            host.write(&format!("{topology}/thread_siblings_list"), format!("{}-{}", cpu & !1, cpu | 1));
        }
        host.write(
            "usr/share/misc/pci.ids",
            "10de  NVIDIA\n\t2330  H100\n15b3  Mellanox\n\t1021  CX7\n1a03  ASPEED\n\ta2dc  Other",
        );
        host.pci("0000:03:00.0", "0x030000", "0x1a03", "0x2000");
        host.pci("0000:19:00.0", "0x030200", "0x10de", "0x2330");
        host.pci("0000:3b:00.0", "0x020000", "0x15b3", "0xa2dc");
        host.write("sys/bus/pci/devices/0000:3b:00.0/net/eth0/address", "02:00:5e:00:00:01\n");
        host.pci("0000:3b:00.2", "0x020000", "0x15b3", "0x101e");
        host.write("sys/bus/pci/devices/0000:3b:00.2/physfn/class", "");
        // The lines of dmidecode 3.6, which prints the first for QEMU's memory.
        let modules = "\tSize: 512 MB\n\tSize: No Module Installed\n\tSize: 64 GB\n\tVolatile Size: 64 GB\n";
        let info = collect(&host.machine(move |_| prints(modules)));
        assert_eq!(info.dmi_data.unwrap().product_serial, "SYS1");
        let expected = Inventory {
            processors: vec![Processor { model: "Example CPU".into(), cores: 2, threads: 4 }; 2],
            memory_bytes: (64 << 30) + (512 << 20),
            disks: vec![],
            nics: vec![Nic {
                mac: "02:00:5e:00:00:01".into(),
                model: "15b3:a2dc".into(),
                pci_address: "0000:3b:00.0".into(),
            }],
            gpus: vec![Gpu { model: "NVIDIA H100".into(), pci_address: "0000:19:00.0".into(), serial: String::new() }],
        };
        assert_eq!(info.inventory, Some(expected));
        assert_eq!(collect(&host.machine(|_| fails(1, ""))).inventory.unwrap().memory_bytes, 1_024_000);
    }
}
