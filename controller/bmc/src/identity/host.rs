//! Identifies a host, and the BlueFields in it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use types::MacAddress;

use super::values::{all, bmc_macs, linked, mac_of_port, serial};
use crate::{
    BmcError, Class,
    machine::Machine,
    transport::{Resource, id_of},
};

/// Beginnings of the part numbers of BlueField-3 DPUs, Lenovo's, SuperNICs and BlueField-2.
const BLUEFIELDS: [&str; 5] = ["900-9D3B6", "SN37B36732", "900-9D3B4", "900-9D3D4", "MBF2"];
const SUPERNICS: [&str; 2] = ["900-9D3B4", "900-9D3D4"];

/// A host as its BMC reports it. Serial numbers are in upper case.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostIdentity {
    /// Those of its system and chassis, the one on its label first.
    pub serials: Vec<String>,
    /// MAC addresses of the BMC.
    pub bmc_macs: Vec<MacAddress>,
    /// Serial numbers of its BlueFields.
    pub dpus: BTreeSet<String>,
    /// Their part numbers, in upper case, by serial number; the model where the BMC reports none.
    pub part_numbers: BTreeMap<String, String>,
    /// It lists a BlueField, but no serial number of any.
    pub hides_dpu_serials: bool,
    /// Its network ports that have a UEFI device path.
    pub ports: Vec<(MacAddress, String)>,
    /// Its network ports in the BMC's order, each with whether it has a link. A link to the BMC is not among them.
    pub links: Vec<(MacAddress, bool)>,
}

impl HostIdentity {
    /// Returns the port from which a host without DPUs boots: the first with a link, or its only one.
    #[must_use]
    pub fn boot_port(&self) -> Option<MacAddress> {
        match self.links.as_slice() {
            [(only, _)] => Some(*only),
            all => all.iter().find(|(_, has_link)| *has_link).map(|(mac, _)| *mac),
        }
    }

    /// Whether the BlueField with this serial number is a SuperNIC.
    #[must_use]
    pub fn has_supernic(&self, serial: &str) -> bool {
        let is_one = |part: &String| SUPERNICS.iter().any(|start| part.starts_with(start)) || part.contains("SUPERNIC");
        self.part_numbers.get(serial).is_some_and(is_one)
    }
}

fn text(device: &Value, name: &str) -> String {
    device[name].as_str().unwrap_or_default().trim().to_ascii_uppercase()
}

fn is_bluefield(device: &Value) -> bool {
    let part = text(device, "PartNumber");
    BLUEFIELDS.iter().any(|start| part.starts_with(start))
        || part.contains("BLUEFIELD")
        || text(device, "Model").contains("BLUEFIELD")
}

/// Part numbers by serial number. A card can be listed several times, and not always with its part number.
fn bluefields(devices: &[Resource]) -> BTreeMap<String, String> {
    let cards = devices.iter().map(|device| &device.body).filter(|device| is_bluefield(device));
    let named = |name| cards.clone().filter_map(move |card| Some((serial(&card["SerialNumber"])?, text(card, name))));
    named("Model").chain(named("PartNumber").filter(|(_, part)| !part.is_empty())).collect()
}

/// Whether a port of the host is its end of the USB link to the BMC. Not every BMC says so by the standard's link.
fn leads_to_bmc(port: &Resource) -> bool {
    let id = id_of(&port.path).to_ascii_lowercase();
    !port.body["Links"]["HostInterface"].is_null()
        || ["tomanager", "virtualethernetinterface", "usb"].iter().any(|word| id.contains(word))
        || text(&port.body, "UefiDevicePath").contains("/USB(")
}

/// Returns the MAC addresses of the host's ports that lead to its BMC.
pub(crate) async fn links_to_bmc(machine: &Machine<'_>) -> Result<Vec<MacAddress>, BmcError> {
    let ports = linked(&machine.call, &machine.system().await?, "EthernetInterfaces").await?;
    Ok(ports.iter().filter(|port| leads_to_bmc(port)).filter_map(mac_of_port).collect())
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
    if bluefields(&devices).is_empty() {
        for one in &chassis {
            devices.extend(linked(call, one, "NetworkAdapters").await?);
        }
        // On a GB200, each card is a chassis.
        devices.extend(chassis);
    }
    let part_numbers = bluefields(&devices);
    let dpus: BTreeSet<String> = part_numbers.keys().cloned().collect();
    let hides_dpu_serials = dpus.is_empty() && devices.iter().any(|device| is_bluefield(&device.body));

    let (mut ports, mut links) = (Vec::new(), Vec::new());
    for port in linked(call, &system, "EthernetInterfaces").await? {
        ports.extend(mac_of_port(&port).zip(port.body["UefiDevicePath"].as_str().map(str::to_owned)));
        if !leads_to_bmc(&port) {
            links.extend(mac_of_port(&port).map(|mac| (mac, port.body["LinkStatus"] == "LinkUp")));
        }
    }
    Ok(HostIdentity {
        serials,
        bmc_macs: bmc_macs(machine).await?,
        dpus,
        part_numbers,
        hides_dpu_serials,
        ports,
        links,
    })
}
