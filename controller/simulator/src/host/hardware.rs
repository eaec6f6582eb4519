//! Reports for a simulated host that has not booted its discovery image.

use host_agent::simulated::FakeMachine;
use proto::{
    common::MachineId,
    forge::{MachineDiscoveryInfo, machine_discovery_info::DiscoveryData},
    machine_discovery::DiscoveryInfo,
};

pub(crate) fn inventory(machine: &MachineId, serial: &str, mac: &str) -> DiscoveryInfo {
    // Without a boot it needs no directory.
    FakeMachine::new("/dev/null".into(), &machine.id, serial, mac).inventory()
}

/// The inventory of a host that boots over the NIC `mac`. Without a `serial`, it has one that follows from its id.
#[must_use]
pub fn inventory_report(machine: &MachineId, serial: &str, mac: &str) -> MachineDiscoveryInfo {
    MachineDiscoveryInfo {
        machine_id: Some(machine.clone()),
        discovery_data: Some(DiscoveryData::Info(inventory(machine, serial, mac))),
        ..MachineDiscoveryInfo::default()
    }
}
