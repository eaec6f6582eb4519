//! Security groups and their rules.

use ipnet::IpNet;
use proto::ConfigVersion;
use serde::{Deserialize, Serialize};
use traffic::{Match, Protocol};
use types::Timestamp;

/// Which traffic of an instance's interfaces is permitted. Traffic that matches no rule is denied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecurityGroup {
    /// Unique name.
    pub name: String,
    /// Tenant organization.
    pub tenant: String,
    /// Increases with every change.
    pub version: ConfigVersion,
    /// Responses to the host's own traffic are permitted.
    pub stateful_egress: bool,
    /// Rules; those with a lower priority number come first.
    pub rules: Vec<SecurityRule>,
    /// When it was created.
    pub created_at: Timestamp,
}

/// One rule of a security group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecurityRule {
    /// Unique in its group.
    pub id: String,
    /// Seen from the host.
    pub direction: TrafficDirection,
    /// What happens to the traffic.
    pub action: TrafficAction,
    /// Protocol.
    pub protocol: TrafficProtocol,
    /// Priority; lower numbers come first.
    pub priority: u32,
    /// Whether it applies to IPv6.
    pub ipv6: bool,
    /// Where it comes from; anywhere if absent.
    pub source: Option<IpNet>,
    /// Where it goes; anywhere if absent.
    pub destination: Option<IpNet>,
    /// First and last port.
    pub source_ports: Option<(u16, u16)>,
    /// First and last port.
    pub destination_ports: Option<(u16, u16)>,
}

impl SecurityRule {
    /// A rule for these packets, with the first priority.
    pub fn of(id: String, direction: TrafficDirection, action: TrafficAction, packets: Match) -> Self {
        let prefix = |prefix: IpNet| Some(prefix).filter(|prefix| prefix.prefix_len() > 0);
        let protocol = PROTOCOLS.iter().find(|(_, number)| packets.protocol == Some(*number));
        Self {
            id,
            direction,
            action,
            protocol: protocol.map_or(TrafficProtocol::Any, |(protocol, _)| *protocol),
            priority: 0,
            ipv6: packets.is_ipv6(),
            source: prefix(packets.source),
            destination: prefix(packets.destination),
            source_ports: packets.source_ports.range(),
            destination_ports: packets.destination_ports.range(),
        }
    }

    /// The packets that it applies to.
    pub fn packets(&self) -> Match {
        let anywhere = traffic::any_address(self.ipv6);
        Match {
            source: self.source.unwrap_or(anywhere),
            destination: self.destination.unwrap_or(anywhere),
            protocol: PROTOCOLS.iter().find(|(protocol, _)| *protocol == self.protocol).map(|(_, number)| *number),
            source_ports: self.source_ports.into(),
            destination_ports: self.destination_ports.into(),
        }
    }

    /// The rules of a list for one direction, in the order in which they are tried.
    pub(crate) fn in_order(rules: &[Self], direction: TrafficDirection) -> impl Iterator<Item = &Self> {
        let mut rules: Vec<_> = rules.iter().filter(|rule| rule.direction == direction).collect();
        rules.sort_by_key(|rule| rule.priority);
        rules.into_iter()
    }
}

const PROTOCOLS: [(TrafficProtocol, Protocol); 4] = [
    (TrafficProtocol::Icmp, Protocol::ICMP),
    (TrafficProtocol::Icmp6, Protocol::ICMP6),
    (TrafficProtocol::Udp, Protocol::UDP),
    (TrafficProtocol::Tcp, Protocol::TCP),
];

/// Direction of traffic, seen from the host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TrafficDirection {
    /// To the host.
    Ingress,
    /// From the host.
    Egress,
}

/// What happens to traffic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TrafficAction {
    /// It is permitted.
    Permit,
    /// It is dropped.
    Deny,
}

/// Protocol of traffic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TrafficProtocol {
    /// Any.
    Any,
    /// ICMP of IPv4.
    Icmp,
    /// ICMP of IPv6.
    Icmp6,
    /// UDP.
    Udp,
    /// TCP.
    Tcp,
}
