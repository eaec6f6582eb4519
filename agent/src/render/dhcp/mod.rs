//! The DHCP server's configuration: one address per port, for any host that asks on it.

mod by_network;
mod files;
mod ipv6;
mod networks;
mod nico;
mod options;
mod proof;

use super::{DhcpServer, Environment, Templates, config::NetworkConfig, error::RenderError};

pub use files::{ConfigFile, Dhcp, DhcpFiles};
pub(super) use ipv6::{Ipv6Network, ipv6_networks};
pub(super) use networks::{DEFAULT_MTU, interface};
pub(super) use proof::lost_ways;

/// The DHCP server's mode and files for a configuration.
pub(super) fn render(
    config: &NetworkConfig,
    environment: &Environment,
    templates: &Templates,
) -> Result<Dhcp, RenderError> {
    let ipv6 = ipv6_networks(config, environment)?;
    // dhcpd does not start without a network.
    if config.serves_dhcp() && ipv6.is_empty() && config.ports.iter().all(|port| port.gateway.is_none()) {
        return stopped(environment, templates);
    }
    let files = match environment.dhcp.server {
        DhcpServer::None => return Ok(Dhcp::Unmanaged),
        DhcpServer::Nico => nico::render(config, environment, templates)?,
        DhcpServer::Builtin | DhcpServer::Kea | DhcpServer::Dhcpd if !config.serves_dhcp() => {
            by_network::render(None, &[], &[], environment, templates)?
        }
        DhcpServer::Builtin | DhcpServer::Kea | DhcpServer::Dhcpd => {
            by_network::render(Some(config), &networks::networks(config, environment)?, &ipv6, environment, templates)?
        }
    };
    Ok(if config.serves_dhcp() { Dhcp::Serve(files) } else { Dhcp::Stop(files) })
}

/// A server that answers nobody.
pub(super) fn stopped(environment: &Environment, templates: &Templates) -> Result<Dhcp, RenderError> {
    match environment.dhcp.server {
        DhcpServer::None => Ok(Dhcp::Unmanaged),
        DhcpServer::Nico => Ok(Dhcp::Stop(nico::stopped())),
        DhcpServer::Builtin | DhcpServer::Kea | DhcpServer::Dhcpd => {
            Ok(Dhcp::Stop(by_network::render(None, &[], &[], environment, templates)?))
        }
    }
}
