//! The host's IPv6 networks, for DHCPv6 and for the router advertisements that send the host there.

use std::net::{IpAddr, Ipv6Addr};

use ipnet::IpNet;
use serde::Serialize;

use super::networks::interface;
use crate::render::{
    Environment,
    config::{NetworkConfig, Virtualization},
    error::RenderError,
    names::port_name,
};

/// One interface of the DPU with IPv6.
#[derive(Debug, Serialize)]
pub(crate) struct Ipv6Network {
    pub(super) interface: String,
    pub(super) subnet: IpNet,
    /// One, unless several ports share the interface.
    pub(super) addresses: Vec<Ipv6Addr>,
    /// These have the same addresses, each with its port.
    pub(super) hosts: Vec<Ipv6Host>,
    mtu: Option<u16>,
    /// Whether the DPU is the host's default router: ETV has no IPv6 routes.
    routed: bool,
}

/// A host's address, and HBN's name for its port.
#[derive(Debug, Serialize)]
pub(super) struct Ipv6Host {
    pub(super) port: String,
    pub(super) address: Ipv6Addr,
}

/// All networks, in the order of the ports; none unless hosts are to be told their IPv6 addresses.
pub(crate) fn ipv6_networks(
    config: &NetworkConfig,
    environment: &Environment,
) -> Result<Vec<Ipv6Network>, RenderError> {
    let mut networks: Vec<Ipv6Network> = Vec::new();
    for port in config.ports.iter().filter(|_| environment.dhcp.ipv6) {
        let Some(ipv6) = &port.ipv6 else { continue };
        let (Some(address), Some(gateway)) = (ipv6.address, &ipv6.gateway) else { continue };
        let (interface, subnet) = (interface(config, environment, port), gateway.net());
        let fault = |what: String| Err(RenderError::Dhcp(format!("{}.ipv6_interface_config.{what}", port.field)));
        if !subnet.contains(&IpAddr::V6(address)) {
            return fault(format!("ip: {address} is not in {subnet}"));
        }
        let host = Ipv6Host { port: port_name(port, environment), address };
        // Kea does not start with one address or network twice.
        match networks.iter_mut().find(|other| other.interface == interface || other.subnet == subnet) {
            Some(other) if other.addresses.contains(&address) => {
                return fault(format!("ip: another port has {address}"));
            }
            Some(other) if other.interface == interface && other.subnet == subnet => {
                other.addresses.push(address);
                other.hosts.push(host);
            }
            Some(other) => {
                return fault(format!("interface_prefix: `{}` serves {} already", other.interface, other.subnet));
            }
            None => {
                let routed = config.virtualization == Virtualization::Fnn;
                networks.push(Ipv6Network {
                    interface,
                    subnet,
                    addresses: vec![address],
                    hosts: vec![host],
                    mtu: port.mtu,
                    routed,
                });
            }
        }
    }
    Ok(networks)
}
