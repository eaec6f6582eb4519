//! Identifies a BlueField.

use serde_json::Value;
use types::MacAddress;

use super::values::{bmc_macs, linked, mac, mac_of_port, serial};
use crate::{
    BmcError,
    machine::Machine,
    transport::{Resource, id_of},
};

/// A BlueField as its BMC reports it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DpuIdentity {
    /// Its serial number, in upper case.
    pub serial: String,
    /// MAC address of the first port that the host sees.
    pub base_mac: Option<MacAddress>,
    /// MAC address of its out-of-band port.
    pub oob_mac: Option<MacAddress>,
    /// MAC addresses of the BMC.
    pub bmc_macs: Vec<MacAddress>,
    /// Old firmware does not report it.
    pub mode: Option<DpuMode>,
}

/// Who controls a BlueField's network ports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DpuMode {
    /// Its own cores.
    Dpu,
    /// The host.
    Nic,
}

fn mode_of(value: &Value) -> Option<DpuMode> {
    match value.as_str()?.trim() {
        "DpuMode" => Some(DpuMode::Dpu),
        "NicMode" => Some(DpuMode::Nic),
        _ => None,
    }
}

pub(super) async fn read(machine: &Machine<'_>) -> Result<DpuIdentity, BmcError> {
    let (call, system) = (&machine.call, machine.system().await?);
    let mut number = serial(&system.body["SerialNumber"]);
    if number.is_none() {
        let card = call.find(&call.chassis("Card1").await?).await?;
        number = card.and_then(|card| serial(&card.body["SerialNumber"]));
    }
    let number = number.ok_or_else(|| call.unexpected("the DPU has no serial number".to_owned()))?;
    let oem = call.find(&system.below("Oem/Nvidia")).await?.map(|oem| oem.body).unwrap_or_default();
    let mut base_mac = mac(&oem["BaseMAC"]);
    if base_mac.is_none() {
        let inventory = call.of_service("UpdateService", "FirmwareInventory").await?;
        let image = call.find(&format!("{inventory}/DPU_SYS_IMAGE")).await?;
        base_mac = image.and_then(|image| mac_in_guid(image.body["Version"].as_str()?));
    }
    let mut mode = mode_of(&oem["Mode"]);
    if mode.is_none() {
        mode = machine.bios().await?.and_then(|bios| mode_of(&bios.body["Attributes"]["NicMode"]));
    }
    let oob_mac = oob_mac(machine, &system).await?;
    Ok(DpuIdentity { serial: number, base_mac, oob_mac, bmc_macs: bmc_macs(machine).await?, mode })
}

async fn oob_mac(machine: &Machine<'_>, system: &Resource) -> Result<Option<MacAddress>, BmcError> {
    let ports = linked(&machine.call, system, "EthernetInterfaces").await?;
    let listed =
        ports.iter().filter(|port| id_of(&port.path).to_ascii_lowercase().contains("oob")).find_map(mac_of_port);
    if listed.is_some() {
        return Ok(listed);
    }
    let boot = Resource { body: system.body["Boot"].clone(), ..system.clone() };
    let options = linked(&machine.call, &boot, "BootOptions").await?;
    Ok(options.iter().find_map(|option| {
        option.body["DisplayName"].as_str().filter(|name| name.contains("OOB"))?;
        option.body["UefiDevicePath"].as_str()?.split_once("MAC(")?.1.get(..12)?.parse().ok()
    }))
}

/// A system image's GUID is the base MAC with two more bytes in its middle.
fn mac_in_guid(guid: &str) -> Option<MacAddress> {
    let digits = guid.trim().replace(':', "");
    format!("{}{}", digits.get(..6)?, digits.get(10..)?).parse().ok()
}
