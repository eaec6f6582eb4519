//! Hardware inventories, the wiping of disks, and SKUs.

mod site_file;
mod whole;
mod wipes;

use proto::{
    forge::{self, machine_discovery_info::DiscoveryData},
    hardware::{Disk, DiskWipe, Gpu, Inventory, Nic, Processor, WipeReport},
    machine_discovery::{DiscoveryInfo, DmiData},
};

use crate::support::host;

fn disk(serial: &str) -> Disk {
    let (model, interface) = ("PM9A3".into(), "nvme".into());
    Disk { serial: serial.into(), model, size_bytes: 3_840_755_982_336, interface, ..Disk::default() }
}

/// What the image of host `n` reports.
fn inventory(n: usize, disks: &[&str], gpus: usize) -> forge::MachineDiscoveryInfo {
    let inventory = Inventory {
        processors: vec![Processor { model: "Xeon 8480+".into(), cores: 56, threads: 112 }; 2],
        memory_bytes: 2 << 40,
        disks: disks.iter().copied().map(disk).collect(),
        nics: vec![Nic { model: "BlueField-3".into(), ..Nic::default() }],
        gpus: vec![Gpu { model: "NVIDIA H100".into(), ..Gpu::default() }; gpus],
    };
    let dmi =
        DmiData { product_name: "PowerEdge XE9680".into(), product_serial: format!("SN{n}"), ..Default::default() };
    let info = DiscoveryInfo { dmi_data: Some(dmi), inventory: Some(inventory), ..Default::default() };
    forge::MachineDiscoveryInfo {
        machine_id: Some((&host(n)).into()),
        discovery_data: Some(DiscoveryData::Info(info)),
        ..Default::default()
    }
}

fn wiped(serial: &str) -> DiskWipe {
    let method = "nvme-sanitize-crypto".into();
    DiskWipe { disk: Some(disk(serial)), method, verified_samples: 64, ..DiskWipe::default() }
}

/// The first host's report of a cleaning that its image takes for a success.
fn cleaning(disks: Option<Vec<DiskWipe>>) -> forge::MachineCleanupInfo {
    let wipe = disks.map(|disks| WipeReport { disks });
    forge::MachineCleanupInfo { machine_id: Some((&host(1)).into()), wipe, ..Default::default() }
}

fn asking(n: usize) -> forge::ForgeAgentControlRequest {
    forge::ForgeAgentControlRequest { machine_id: Some((&host(n)).into()) }
}
