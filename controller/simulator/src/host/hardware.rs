//! The hardware of a simulated host, as its discovery image reports it. All models and serials are invented.

use proto::{
    common::MachineId,
    forge::{MachineDiscoveryInfo, machine_discovery_info::DiscoveryData},
    hardware::{Disk, DiskWipe, Gpu, Inventory, Nic, Processor, WipeReport},
    machine_discovery::{DiscoveryInfo, DmiData},
};

/// The end of a machine id, which makes serials unique.
fn tag(machine: &MachineId) -> String {
    machine.id.get(machine.id.len().saturating_sub(6)..).unwrap_or_default().to_uppercase()
}

fn disks(machine: &MachineId) -> Vec<Disk> {
    let disk = |number: u8| Disk {
        serial: format!("SIM{}D{number}", tag(machine)),
        model: "Simulated NVMe".to_owned(),
        size_bytes: 3_840_000_000_000,
        interface: "nvme".to_owned(),
        device: format!("nvme{number}"),
        firmware: "1.0".to_owned(),
    };
    (0..2).map(disk).collect()
}

/// The inventory of a host that boots over the NIC `mac`. Without a `serial`, it has one that follows from its id.
#[must_use]
pub fn inventory_report(machine: &MachineId, serial: &str, mac: &str) -> MachineDiscoveryInfo {
    let gpu = |number: u8| Gpu {
        model: "Simulated GPU".to_owned(),
        pci_address: format!("0000:{:02x}:00.0", 0x40 + number),
        serial: format!("SIM{}G{number}", tag(machine)),
    };
    let inventory = Inventory {
        processors: vec![Processor { model: "Simulated CPU".to_owned(), cores: 48, threads: 96 }; 2],
        memory_bytes: 1 << 40,
        disks: disks(machine),
        nics: vec![Nic {
            mac: mac.to_owned(),
            model: "Simulated DPU".to_owned(),
            pci_address: "0000:3b:00.0".to_owned(),
        }],
        gpus: (0..8).map(gpu).collect(),
    };
    let dmi = DmiData {
        sys_vendor: "Simulated".to_owned(),
        product_name: "GPU server".to_owned(),
        product_serial: if serial.is_empty() { format!("SIM{}", tag(machine)) } else { serial.to_owned() },
        ..DmiData::default()
    };
    let info = DiscoveryInfo {
        machine_type: "x86_64".to_owned(),
        dmi_data: Some(dmi),
        inventory: Some(inventory),
        ..DiscoveryInfo::default()
    };
    MachineDiscoveryInfo {
        machine_id: Some(machine.clone()),
        discovery_data: Some(DiscoveryData::Info(info)),
        ..MachineDiscoveryInfo::default()
    }
}

/// The report that all disks of that inventory are wiped.
#[must_use]
pub fn wipe_report(machine: &MachineId) -> WipeReport {
    let wiped = |disk| DiskWipe {
        disk: Some(disk),
        method: "simulated".to_owned(),
        verified_samples: 16,
        error: String::new(),
    };
    WipeReport { disks: disks(machine).into_iter().map(wiped).collect() }
}
