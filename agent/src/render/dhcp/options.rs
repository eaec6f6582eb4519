//! Options for all networks, from the controller's response or else from the agent's settings.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use crate::render::{Environment, config::NetworkConfig};

/// Options for all networks.
pub(super) struct SiteOptions {
    pub(super) ntp_servers: Vec<Ipv4Addr>,
    pub(super) ipv6_ntp_servers: Vec<Ipv6Addr>,
    /// Of several DHCPv6 servers, a host takes the one with the highest.
    pub(super) dhcpv6_preference: Option<u8>,
}

impl SiteOptions {
    /// The response's time servers of a family replace those of the settings.
    pub(super) fn of(config: Option<&NetworkConfig>, environment: &Environment) -> Self {
        let (mut ntp_servers, mut ipv6_ntp_servers) = (Vec::new(), Vec::new());
        for server in config.iter().flat_map(|config| &config.ntp_servers) {
            match *server {
                IpAddr::V4(server) => ntp_servers.push(server),
                IpAddr::V6(server) => ipv6_ntp_servers.push(server),
            }
        }
        if ntp_servers.is_empty() {
            ntp_servers.clone_from(&environment.dhcp.ntp_servers);
        }
        Self { ntp_servers, ipv6_ntp_servers, dhcpv6_preference: config.and_then(|config| config.dhcpv6_preference) }
    }
}
