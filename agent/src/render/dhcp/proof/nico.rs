//! Reads what the files of NICo's own server offer on an interface. `None` means that they do not serve it.

use serde_yaml::Value;

use super::offer::{Offer, Servers, says, squeezed};
use crate::render::dhcp::{files::DhcpFiles, networks::DhcpNetwork};

pub(super) fn offer(files: &DhcpFiles, network: &DhcpNetwork) -> Option<Offer> {
    let [hosts, program] = files.beside.as_slice() else { return None };
    let options: Value = serde_yaml::from_str(&files.config).ok()?;
    let hosts: Value = serde_yaml::from_str(&hosts.text).ok()?;
    let host = hosts.get("host_ip_addresses")?.get(network.interface.as_str())?;
    let has = |key: &str, wanted: &str| host.get(key).and_then(Value::as_str) == Some(wanted);
    let list = |key: &str| {
        let servers = options.get(key).and_then(Value::as_sequence).into_iter().flatten();
        servers.filter_map(Value::as_str).collect::<Vec<_>>().join(",")
    };
    let lasts = options.get("lease_time_secs").and_then(Value::as_u64).is_some_and(|secs| secs > 0);
    let listens = says(&squeezed(&program.text), &format!("--interfaces {}", network.interface));
    let has_address = network.hosts.iter().all(|own| has("address", &own.address.to_string()));
    // The server finds the boot loader of each architecture by itself.
    let mut own_urls = network.boot.iter().filter(|boot| boot.architectures.is_empty());
    Some(Offer {
        address: listens && lasts && has_address && host.get("prefix").is_some(),
        gateway: has("gateway", &network.gateway.to_string()),
        servers: Servers { names: list("carbide_nameservers"), time: list("carbide_ntpservers") },
        boot_files: own_urls.all(|boot| has("booturl", &boot.url)),
    })
}
