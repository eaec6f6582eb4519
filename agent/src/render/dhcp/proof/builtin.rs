//! Reads what the file of the built-in server offers to the hosts of a network. `None` means that one of them gets nothing.

use super::offer::{Offer, Servers, listed};
use crate::{
    parse::{DhcpFile, Ipv4Port},
    render::dhcp::{
        ipv6::Ipv6Network,
        networks::{Boot, DhcpNetwork},
    },
};

pub(super) fn offer(text: &str, network: &DhcpNetwork) -> Option<Offer> {
    let file = DhcpFile::parse(text).ok()?;
    let ports: Vec<&Ipv4Port> = network.hosts.iter().map(|host| file.ipv4.get(&host.port)).collect::<Option<_>>()?;
    let mut pairs = network.hosts.iter().zip(&ports);
    let has_boot_files = |port: &&Ipv4Port| {
        let has_script = network.ipxe_script.is_none() || port.ipxe_script == network.ipxe_script;
        has_script && network.boot.iter().all(|boot| has_loader(port, boot))
    };
    let first = ports.first()?;
    Some(Offer {
        address: pairs.all(|(host, port)| port.address == host.address && port.netmask == network.netmask),
        gateway: ports.iter().all(|port| port.gateway == network.gateway),
        boot_files: ports.iter().all(has_boot_files),
        servers: Servers { names: listed(&first.nameservers), time: listed(&first.ntp_servers) },
    })
}

fn has_loader(port: &Ipv4Port, boot: &Boot) -> bool {
    port.http_boot.iter().any(|loader| loader.url == boot.url && loader.architectures == boot.architectures)
}

pub(super) fn ipv6_offer(text: &str, network: &Ipv6Network) -> Option<Offer> {
    let file = DhcpFile::parse(text).ok()?;
    let first = file.ipv6.get(&network.hosts.first()?.port)?;
    let mut hosts = network.hosts.iter();
    let has_addresses = hosts.all(|host| file.ipv6.get(&host.port).is_some_and(|port| port.address == host.address));
    Some(Offer::of_ipv6(has_addresses, Servers { names: listed(&first.nameservers), time: listed(&first.ntp_servers) }))
}
