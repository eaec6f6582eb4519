//! What the database has of a host that was set up here, beside its findings: an inventory and a journal.

use anyhow::Result;
use controller::{
    Timestamp,
    store::{ActionStatus, Tx},
};
use fleet::hardware::StoredHardware;
use proto::{
    MachineId,
    hardware::{Disk, Gpu, Inventory, Nic, Processor},
};

/// Findings of such a host.
pub(crate) const FINDINGS: usize = 40;
/// Actions in its journal.
const ACTIONS: usize = 20;

pub(crate) async fn add(tx: &mut Tx, host: &MachineId) -> Result<()> {
    let long_ago = Timestamp::from_micros(1);
    let (mut hardware, inventory) = (StoredHardware::default(), inventory(host));
    hardware.disks.observe(&inventory.disks);
    hardware.disks.accept_new();
    hardware.inventory = Some(inventory);
    tx.put_hardware(host, &hardware, long_ago).await?;
    let (version, arguments) = (tx.life(host).await?.version, serde_json::json!({}));
    // Names that the rules do not have cost the same, and decide nothing.
    for name in (0..ACTIONS).map(|number| format!("redfish.step_{number}")) {
        let number = tx.intend_action(host, version, &name, host.as_str(), &arguments, long_ago).await?;
        tx.finish_action(host, number, ActionStatus::Done, "", long_ago).await?;
    }
    // As the controller does once a host rests.
    Ok(tx.archive_actions(host, u32::try_from(ACTIONS)?, "").await?)
}

/// A server with eight GPUs.
fn inventory(host: &MachineId) -> Inventory {
    let disk = |number| Disk {
        serial: format!("{host}-{number}"),
        model: "NVMe 3.84 TB".into(),
        size_bytes: 3_840_000_000_000,
        ..Disk::default()
    };
    let nic =
        |number| Nic { model: "ConnectX-7".into(), pci_address: format!("0000:1{number}:00.0"), ..Nic::default() };
    let gpu = |number| Gpu { model: "H100".into(), pci_address: format!("0000:2{number}:00.0"), ..Gpu::default() };
    Inventory {
        processors: vec![Processor { model: "Xeon 8480".into(), cores: 56, threads: 112 }; 2],
        memory_bytes: 2 << 40,
        disks: (0..8_u8).map(disk).collect(),
        nics: (0..8_u8).map(nic).collect(),
        gpus: (0..8_u8).map(gpu).collect(),
    }
}
