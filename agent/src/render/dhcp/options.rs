//! Options for all networks, from the controller's response and the agent's settings.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use crate::render::{Environment, config::NetworkConfig};

/// Options for all networks.
pub(super) struct SiteOptions {
    pub(super) nameservers: Vec<Ipv4Addr>,
    pub(super) ipv6_nameservers: Vec<Ipv6Addr>,
    pub(super) ntp_servers: Vec<Ipv4Addr>,
    pub(super) ipv6_ntp_servers: Vec<Ipv6Addr>,
    /// Of several DHCPv6 servers, a host takes the one with the highest.
    pub(super) dhcpv6_preference: Option<u8>,
}

impl SiteOptions {
    /// Within each family, the DPU's own settings replace the site file's servers. The time servers that NICo's
    /// controller sends replace both, and so do a VPC's name servers.
    pub(super) fn of(config: Option<&NetworkConfig>, environment: &Environment) -> Self {
        let own = &environment.dhcp;
        let site_dns = ByFamily::of(config.map(|config| &config.site_nameservers));
        let site_ntp = ByFamily::of(config.map(|config| &config.site_ntp_servers));
        let nico_ntp = ByFamily::of(config.map(|config| &config.ntp_servers));
        let mut options = Self {
            nameservers: first_filled(&[&own.nameservers, &site_dns.ipv4]),
            ipv6_nameservers: first_filled(&[&own.ipv6_nameservers, &site_dns.ipv6]),
            ntp_servers: first_filled(&[&nico_ntp.ipv4, &own.ntp_servers, &site_ntp.ipv4]),
            ipv6_ntp_servers: first_filled(&[&nico_ntp.ipv6, &site_ntp.ipv6]),
            dhcpv6_preference: config.and_then(|config| config.dhcpv6_preference),
        };
        // A server of the site in the other family would not know the tenant's names.
        if let Some(config) = config
            && !config.vpc_nameservers.is_empty()
        {
            let vpc_dns = ByFamily::of(Some(&config.vpc_nameservers));
            options.nameservers = vpc_dns.ipv4;
            options.ipv6_nameservers = vpc_dns.ipv6;
        }
        options
    }
}

#[derive(Default)]
struct ByFamily {
    ipv4: Vec<Ipv4Addr>,
    ipv6: Vec<Ipv6Addr>,
}

impl ByFamily {
    fn of(servers: Option<&Vec<IpAddr>>) -> Self {
        let mut sorted = Self::default();
        for server in servers.into_iter().flatten() {
            match *server {
                IpAddr::V4(server) => sorted.ipv4.push(server),
                IpAddr::V6(server) => sorted.ipv6.push(server),
            }
        }
        sorted
    }
}

/// Returns the first list that has entries.
fn first_filled<T: Clone>(lists: &[&Vec<T>]) -> Vec<T> {
    lists.iter().find(|list| !list.is_empty()).map(|list| list.to_vec()).unwrap_or_default()
}
