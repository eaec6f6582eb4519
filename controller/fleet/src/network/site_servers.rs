//! The name servers, time servers, controllers and public pools that the site file's `network` names for all DPUs.

use std::net::IpAddr;

use proto::forge;
use serde::{Deserialize, Serialize};
use traffic::{Match, Ports, Protocol};

use super::{
    claim::Claim,
    public_pools::PublicPools,
    walls::{address_in, port_in},
};
use crate::records::{SecurityRule, TrafficAction, TrafficDirection};

const DNS: u16 = 53;
const NTP: u16 = 123;

/// A value refers to the controller's address, which is not set.
#[derive(Debug, Default, thiserror::Error)]
#[error("needs `network.controller_address` in the site file")]
#[non_exhaustive]
pub struct NoControllerAddress;

/// The servers of a site. Where a list is empty, each DPU has only its own settings.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct SiteServers {
    /// Hosts get these name servers by DHCP.
    pub nameservers: Vec<IpAddr>,
    /// Hosts get these time servers by DHCP.
    pub ntp_servers: Vec<IpAddr>,
    /// DPUs call the controller and its standbys at these URLs.
    pub controllers: Vec<String>,
    /// The controller has this address. Other values refer to it by [`Self::CONTROLLER_ADDRESS`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub controller_address: Option<IpAddr>,
    /// The site's border routes these prefixes, and tenants take their public addresses from them.
    #[serde(skip_serializing_if = "PublicPools::is_empty")]
    pub public_pools: PublicPools,
}

impl SiteServers {
    /// The key of the controller's address. This word stands for that address in a service, and as the host of a URL.
    pub const CONTROLLER_ADDRESS: &str = "controller_address";

    /// Returns the URL with the controller's address in place of the host [`Self::CONTROLLER_ADDRESS`]. Any other text
    /// stays as it is.
    ///
    /// # Errors
    /// If the URL has that host, and the address is not set.
    pub fn fill_in(&self, text: &str) -> Result<String, NoControllerAddress> {
        let Ok(mut url) = url::Url::parse(text) else { return Ok(text.to_owned()) };
        if url.domain() != Some(Self::CONTROLLER_ADDRESS) {
            return Ok(text.to_owned());
        }
        url.set_ip_host(self.controller_address.ok_or(NoControllerAddress)?).map_err(|()| NoControllerAddress)?;
        Ok(url.into())
    }

    /// Returns true if the site file names none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns one line for each server, with its key in the site file.
    #[must_use]
    pub fn listed(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (key, entries) in self.settings() {
            lines.extend(entries.iter().map(|entry| format!("network.{key}: {entry}")));
        }
        lines
    }

    /// Returns each key of the site file with its entries.
    fn settings(&self) -> Vec<(&'static str, Vec<String>)> {
        let wire = self.on_the_wire().unwrap_or_default();
        let address = self.controller_address.iter().map(IpAddr::to_string).collect();
        let pools = self.public_pools.prefixes().map(|(pool, prefix)| format!("{prefix} in {pool}")).collect();
        vec![
            (Self::CONTROLLER_ADDRESS, address),
            ("controllers", wire.controllers),
            ("nameservers", wire.nameservers),
            ("ntp_servers", wire.ntp_servers),
            (PublicPools::KEY, pools),
        ]
    }

    /// Returns one line for each key that differs in `new`.
    #[must_use]
    pub fn changes_to(&self, new: &Self) -> Vec<String> {
        let listed = |entries: &[String]| if entries.is_empty() { "none".to_owned() } else { entries.join(", ") };
        let mut lines = Vec::new();
        for ((key, before), (_, after)) in self.settings().into_iter().zip(new.settings()) {
            if before != after {
                lines.push(format!("network.{key}: {} → {}", listed(&before), listed(&after)));
            }
        }
        lines
    }

    /// Returns the rules that let hosts reach the name servers and time servers. Each has its key as its id.
    #[must_use]
    pub fn services(&self) -> Vec<SecurityRule> {
        let mut rules = Vec::new();
        for (key, servers, protocol, port) in [
            ("nameservers", &self.nameservers, Protocol::TCP, DNS),
            ("nameservers", &self.nameservers, Protocol::UDP, DNS),
            ("ntp_servers", &self.ntp_servers, Protocol::UDP, NTP),
        ] {
            for server in servers {
                let destination_ports = Ports::new(port, port);
                let packets = Match { protocol: Some(protocol), destination_ports, ..Match::to((*server).into()) };
                rules.push(SecurityRule::of(key.to_owned(), TrafficDirection::Egress, TrafficAction::Permit, packets));
            }
        }
        rules
    }

    /// Returns the claims on their addresses.
    #[must_use]
    pub fn claims(&self) -> Vec<Claim> {
        let mut claims: Vec<Claim> = self.public_pools.claims().collect();
        for server in &self.nameservers {
            claims.extend(Claim::of_name_server("nameservers", *server));
        }
        for server in &self.ntp_servers {
            claims.extend(Claim::of_time_server("ntp_servers", *server));
        }
        for url in &self.controllers {
            // A discovery image may call the controller there, from its tenant's network.
            claims.extend(address_in(url).and_then(|address| Claim::of_server("controllers", address, port_in(url))));
        }
        claims
    }

    /// Returns the servers as a DPU's configuration has them.
    #[must_use]
    pub fn on_the_wire(&self) -> Option<forge::SiteServers> {
        if self.is_empty() {
            return None;
        }
        Some(forge::SiteServers {
            nameservers: self.nameservers.iter().map(IpAddr::to_string).collect(),
            ntp_servers: self.ntp_servers.iter().map(IpAddr::to_string).collect(),
            controllers: self.controllers.clone(),
            public_pools: self.public_pools.prefixes().map(|(_, prefix)| prefix.to_string()).collect(),
            vpc_nameservers: Vec::new(),
        })
    }
}
