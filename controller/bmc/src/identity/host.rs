//! Identifies a host, and the BlueFields in it.

use std::collections::BTreeSet;

use serde_json::Value;
use types::MacAddress;

use super::values::{all, bmc_macs, linked, mac_of_port, serial};
use crate::{BmcError, Class, machine::Machine, transport::Resource};

/// Beginnings of the part numbers of BlueField-3 DPUs, Lenovo's, SuperNICs and BlueField-2.
const BLUEFIELDS: [&str; 5] = ["900-9D3B6", "SN37B36732", "900-9D3B4", "900-9D3D4", "MBF2"];

/// A host as its BMC reports it. Serial numbers are in upper case.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostIdentity {
    /// Those of its system and chassis, the one on its label first.
    pub serials: Vec<String>,
    /// MAC addresses of the BMC.
    pub bmc_macs: Vec<MacAddress>,
    /// Serial numbers of its BlueFields.
    pub dpus: BTreeSet<String>,
    /// It lists a BlueField, but no serial number of any.
    pub hides_dpu_serials: bool,
    /// Its network ports that have a UEFI device path.
    pub ports: Vec<(MacAddress, String)>,
}

fn is_bluefield(device: &Value) -> bool {
    let text = |name: &str| device[name].as_str().unwrap_or_default().trim().to_ascii_uppercase();
    let part = text("PartNumber");
    BLUEFIELDS.iter().any(|start| part.starts_with(start))
        || part.contains("BLUEFIELD")
        || text("Model").contains("BLUEFIELD")
}

fn bluefield_serials(devices: &[Resource]) -> BTreeSet<String> {
    let bluefields = devices.iter().filter(|device| is_bluefield(&device.body));
    bluefields.filter_map(|device| serial(&device.body["SerialNumber"])).collect()
}

pub(super) async fn read(machine: &Machine<'_>) -> Result<HostIdentity, BmcError> {
    let (call, system) = (&machine.call, machine.system().await?);
    // Dell's service tag is the SKU; its `SerialNumber` is that of the board.
    let names = if machine.class == Class::Dell { ["SKU", "SerialNumber"] } else { ["SerialNumber", "SKU"] };
    let [first, second] = names.map(|name| serial(&system.body[name]));
    let own_chassis = linked(call, &system, "Chassis").await?;
    let mut serials = Vec::from_iter(first);
    serials.extend(own_chassis.iter().filter_map(|chassis| serial(&chassis.body["SerialNumber"])));
    // Elsewhere the SKU names a model, so it is never the first.
    serials.extend(second.filter(|_| machine.class == Class::Dell || !serials.is_empty()));

    let chassis = all(call, call.members_if_any(&call.service("Chassis").await?).await?).await?;
    let mut devices = linked(call, &system, "PCIeDevices").await?;
    for one in &chassis {
        devices.extend(linked(call, one, "PCIeDevices").await?);
    }
    if bluefield_serials(&devices).is_empty() {
        for one in &chassis {
            devices.extend(linked(call, one, "NetworkAdapters").await?);
        }
        // On a GB200, each card is a chassis.
        devices.extend(chassis);
    }
    let dpus = bluefield_serials(&devices);
    let hides_dpu_serials = dpus.is_empty() && devices.iter().any(|device| is_bluefield(&device.body));

    let mut ports = Vec::new();
    for port in linked(call, &system, "EthernetInterfaces").await? {
        ports.extend(mac_of_port(&port).zip(port.body["UefiDevicePath"].as_str().map(str::to_owned)));
    }
    Ok(HostIdentity { serials, bmc_macs: bmc_macs(machine).await?, dpus, hides_dpu_serials, ports })
}
