//! Serial numbers, MAC addresses and lists of resources, as BMCs write them.

use serde_json::Value;
use types::MacAddress;

use crate::{
    BmcError,
    machine::Machine,
    transport::{Call, Resource, id_of},
    words::link,
};

/// Limit for the members of one list. A server with eight GPUs has about a hundred PCIe devices.
const MAX_MEMBERS: usize = 512;

/// What firmware has in place of a serial number.
pub(crate) const PLACEHOLDERS: [&str; 9] = [
    "N/A",
    "NA",
    "NONE",
    "UNKNOWN",
    "NOT SPECIFIED",
    "NOT AVAILABLE",
    "DEFAULT STRING",
    "TO BE FILLED BY O.E.M.",
    "0123456789",
];

/// A serial number in upper case, without the padding that BMCs add.
pub(crate) fn serial(value: &Value) -> Option<String> {
    let text = value.as_str()?.trim_matches([' ', '\t', '\r', '\n', '\0']).to_ascii_uppercase();
    let is_plain = text.len() <= 64 && text.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic());
    (is_plain && text.bytes().any(|byte| byte != b'0') && !PLACEHOLDERS.contains(&text.as_str())).then_some(text)
}

pub(super) fn mac(value: &Value) -> Option<MacAddress> {
    value.as_str()?.parse().ok().filter(|mac: &MacAddress| mac.octets() != [0; 6])
}

pub(super) fn mac_of_port(port: &Resource) -> Option<MacAddress> {
    mac(&port.body["MACAddress"]).or_else(|| mac(&port.body["PermanentMACAddress"]))
}

/// The resources of a property, which is a list of links or a link to a collection, and may be among the `Links`.
pub(super) async fn linked(call: &Call<'_>, owner: &Resource, name: &str) -> Result<Vec<Resource>, BmcError> {
    let mut paths = Vec::new();
    for property in [&owner.body[name], &owner.body["Links"][name]] {
        if let Some(links) = property.as_array() {
            paths.extend(links.iter().filter_map(link));
        } else if let Some(collection) = link(property) {
            paths.extend(call.members_if_any(&collection).await?);
        }
    }
    all(call, paths).await
}

/// The resources at these paths, without those that the BMC lists but lacks.
pub(super) async fn all(call: &Call<'_>, paths: Vec<String>) -> Result<Vec<Resource>, BmcError> {
    if paths.len() > MAX_MEMBERS {
        return Err(call.unexpected(format!("a list has more than {MAX_MEMBERS} members")));
    }
    let mut found = Vec::new();
    for path in paths {
        found.extend(call.find(&path).await?);
    }
    Ok(found)
}

/// The MAC addresses of the BMC itself, without those of its USB link to the host, which many BMCs share.
pub(crate) async fn bmc_macs(machine: &Machine<'_>) -> Result<Vec<MacAddress>, BmcError> {
    let manager = match machine.manager().await {
        Err(BmcError::Unexpected { .. } | BmcError::Refused { status: 404, .. }) => return Ok(Vec::new()),
        manager => manager?,
    };
    let mut ports = linked(&machine.call, &manager, "EthernetInterfaces").await?;
    ports.retain(|port| {
        let id = id_of(&port.path).to_ascii_lowercase();
        !id.contains("usb") && !id.contains("host")
    });
    ports.sort_by_key(|port| port.body["InterfaceEnabled"] == false);
    Ok(ports.iter().filter_map(mac_of_port).collect())
}
