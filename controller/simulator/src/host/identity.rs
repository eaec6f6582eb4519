//! Serial numbers, MAC addresses and DPUs of simulated machines, in the resources where real BMCs have them.

use serde_json::{Value, json};

use super::vendor_bmc::VendorBmc;

const ROOT: &str = "/redfish/v1";

/// A BlueField-3 in a host. MAC addresses are written with colons.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DpuCard {
    /// Serial number, which both BMCs report.
    pub serial: String,
    /// MAC address of the first port that the host sees.
    pub base_mac: String,
    /// MAC address of its out-of-band port.
    pub oob_mac: String,
    /// MAC address of its BMC.
    pub bmc_mac: String,
}

impl DpuCard {
    /// A card whose serial number and addresses follow from a number.
    #[must_use]
    pub fn numbered(number: u16) -> Self {
        let mac = |port: u8| format!("02:bf:{port:02x}:00:{:02x}:{:02x}", number >> 8, number & 0xff);
        Self { serial: format!("MT2400X{number:05}"), base_mac: mac(0), oob_mac: mac(1), bmc_mac: mac(2) }
    }
}

fn link(path: &str) -> Value {
    json!({ "@odata.id": path })
}

impl VendorBmc {
    /// Gives a host its serial number, its BMC a MAC address, and lists its DPUs in the order of their slots.
    pub fn describe_host(&self, serial: &str, bmc_mac: &str, dpus: &[DpuCard]) {
        let system = self.vendor.profile.system.clone();
        if self.property(ROOT, "/Vendor").is_some_and(|vendor| vendor == "Dell") {
            // The service tag is the SKU, and an iDRAC shows it without a login.
            self.add(&system, &json!({ "SKU": serial, "SerialNumber": format!("CNIVC00{serial}") }));
            self.add(ROOT, &json!({ "Oem": { "Dell": { "ServiceTag": serial, "ManagerMACAddress": bmc_mac } } }));
        } else {
            self.add(&system, &json!({ "SerialNumber": serial }));
        }
        let mut devices = Vec::new();
        for (slot, dpu) in (1_u32..).zip(dpus) {
            let path = format!("{ROOT}/Chassis/Riser/PCIeDevices/Slot{slot}");
            // Real BMCs pad these with spaces.
            let serial = format!("{:24}", dpu.serial);
            self.add(&path, &json!({ "PartNumber": "900-9D3B6-00CV-AA0   ", "SerialNumber": serial }));
            devices.push(link(&path));
            let device_path = format!("PciRoot(0x{slot:X})/Pci(0x1,0x0)/Pci(0x0,0x0)");
            let port = json!({ "MACAddress": dpu.base_mac, "UefiDevicePath": device_path });
            self.add_interface(&system, &format!("Slot{slot}"), &port);
        }
        self.add(&system, &json!({ "PCIeDevices": devices }));
        self.describe_managers(bmc_mac);
    }

    /// Lists a network port of the host that is no DPU's.
    pub fn describe_port(&self, mac: &str, has_link: bool) {
        let port = json!({ "MACAddress": mac, "LinkStatus": if has_link { "LinkUp" } else { "LinkDown" } });
        self.add_interface(&self.vendor.profile.system, &mac.replace(':', ""), &port);
    }

    /// Makes the BMC of a `bluefield` that of this card.
    pub fn describe_dpu(&self, dpu: &DpuCard) {
        let system = self.vendor.profile.system.clone();
        self.add(&system, &json!({ "SerialNumber": format!("{:24}", dpu.serial) }));
        self.add(&format!("{system}/Oem/Nvidia"), &json!({ "BaseMAC": dpu.base_mac.replace(':', "") }));
        self.add_interface(&system, "oob0", &json!({ "MACAddress": dpu.oob_mac }));
        self.describe_managers(&dpu.bmc_mac);
    }

    fn members(&self, collection: &str) -> Vec<Value> {
        self.property(collection, "/Members").and_then(|members| members.as_array().cloned()).unwrap_or_default()
    }

    /// Gives the BMC itself a MAC address.
    pub fn describe_managers(&self, mac: &str) {
        let managers = self.members(&format!("{ROOT}/Managers"));
        for manager in managers.iter().filter_map(|manager| manager["@odata.id"].as_str()) {
            self.add_interface(manager.trim_end_matches('/'), "eth0", &json!({ "MACAddress": mac }));
        }
    }

    fn add_interface(&self, owner: &str, id: &str, properties: &Value) {
        let collection = format!("{owner}/EthernetInterfaces");
        let (path, mut members) = (format!("{collection}/{id}"), self.members(&collection));
        if !members.contains(&link(&path)) {
            members.push(link(&path));
        }
        self.add(&path, properties);
        self.add(&collection, &json!({ "Members": members }));
        self.add(owner, &json!({ "EthernetInterfaces": link(&collection) }));
    }
}
