//! Proves that the DHCP server's files give each port its address, its gateway, servers and what it boots.
//!
//! A template may name other name servers and time servers than the settings do. Whether the server takes the files at
//! all shows only when they are applied.

mod builtin;
mod dhcpd;
mod kea;
mod nico;
mod offer;

use self::offer::{Servers, listed};
use super::{files::Dhcp, ipv6::ipv6_networks, networks::networks, options::SiteOptions};
use crate::render::{DhcpServer, Environment, config::NetworkConfig};

/// Returns one line for each network whose hosts would lack something.
pub(in crate::render) fn lost_ways(dhcp: &Dhcp, config: &NetworkConfig, environment: &Environment) -> Vec<String> {
    let mut lines = Vec::new();
    let Dhcp::Serve(files) = dhcp else { return lines };
    let server = environment.dhcp.server;
    let options = SiteOptions::of(Some(config), environment);
    let servers = Servers { names: listed(&options.nameservers), time: listed(&options.ntp_servers) };
    for network in networks(config, environment).unwrap_or_default() {
        let offer = match server {
            DhcpServer::Builtin => builtin::offer(&files.config, &network),
            DhcpServer::Kea => kea::offer(&files.config, &network),
            DhcpServer::Dhcpd => dhcpd::offer(&files.config, &network),
            DhcpServer::Nico => nico::offer(files, &network),
            DhcpServer::None => continue,
        };
        let lacks = offer.unwrap_or_default().lacks(&servers);
        lines.extend(lacks.map(|what| format!("DHCP on {}: the host does not get {what}", network.interface)));
    }
    let ipv6_text = files.beside.first().map_or(&files.config, |file| &file.text);
    let servers = Servers { names: listed(&options.ipv6_nameservers), time: listed(&options.ipv6_ntp_servers) };
    for network in ipv6_networks(config, environment).unwrap_or_default() {
        let offer = match server {
            DhcpServer::Builtin => builtin::ipv6_offer(ipv6_text, &network),
            DhcpServer::Kea => kea::ipv6_offer(ipv6_text, &network),
            DhcpServer::Dhcpd => dhcpd::ipv6_offer(ipv6_text, &network),
            DhcpServer::Nico | DhcpServer::None => continue,
        };
        let lacks = offer.unwrap_or_default().lacks(&servers);
        lines.extend(lacks.map(|what| format!("DHCPv6 on {}: the host does not get {what}", network.interface)));
    }
    lines
}
