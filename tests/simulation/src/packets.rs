//! What the access lists of a port do with an IPv4 packet. They are read from NVUE's tree, without any code of the
//! product. As docs/reference/details-site.md assumes of HBN, lists count in the order of their names, and the first match decides.

use std::{fmt, net::IpAddr, ops::RangeInclusive};

use anyhow::{Context as _, Result};
use ipnet::IpNet;
use testbed::Tree;

/// Clients send from this port, the first that IANA leaves to them.
const CLIENT_PORT: u16 = 49_152;

/// A protocol as NVUE names it, and the port on which a server listens. The port is 0 if the protocol has none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Service {
    pub(crate) protocol: &'static str,
    pub(crate) port: u16,
}

impl Service {
    /// No rule names this protocol, so only the rules about all traffic apply to it.
    pub(crate) const UNNAMED: Self = Self { protocol: "", port: 0 };
}

impl fmt::Display for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.port == 0 { f.write_str(self.protocol) } else { write!(f, "{}/{}", self.protocol, self.port) }
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Packet {
    source: IpAddr,
    destination: IpAddr,
    protocol: &'static str,
    source_port: u16,
    pub(crate) destination_port: u16,
    /// The state of its connection. Like the lab's DPU, the model tracks every connection.
    connection: &'static str,
}

impl Packet {
    /// Returns the packet with which a client opens a connection.
    pub(crate) fn first(source: IpAddr, destination: IpAddr, service: Service) -> Self {
        let Service { protocol, port } = service;
        Self { source, destination, protocol, source_port: CLIENT_PORT, destination_port: port, connection: "new" }
    }

    pub(crate) fn reply(&self) -> Self {
        Self {
            source: self.destination,
            destination: self.source,
            protocol: self.protocol,
            source_port: self.destination_port,
            destination_port: self.source_port,
            connection: "established",
        }
    }
}

/// A rule of an access list. A condition that is empty matches every packet.
#[derive(Debug)]
struct Rule {
    list: String,
    source: IpNet,
    destination: IpNet,
    protocol: Option<String>,
    source_ports: Vec<RangeInclusive<u16>>,
    destination_ports: Vec<RangeInclusive<u16>>,
    connections: Vec<String>,
    permits: bool,
}

impl Rule {
    fn read(list: &str, rule: &Tree) -> Result<Self> {
        Ok(Self {
            list: list.to_owned(),
            source: read_prefix(rule, "source-ip")?,
            destination: read_prefix(rule, "dest-ip")?,
            protocol: rule.text(&["match", "ip", "protocol"]).map(str::to_owned),
            source_ports: read_ports(rule, "source-port")?,
            destination_ports: read_ports(rule, "dest-port")?,
            connections: rule.entries(&["match", "conntrack"]).map(|(state, _)| state.to_owned()).collect(),
            permits: rule.at(&["action", "permit"]).is_some(),
        })
    }

    fn matches(&self, packet: &Packet) -> bool {
        self.protocol.as_ref().is_none_or(|protocol| protocol == packet.protocol)
            && self.source.contains(&packet.source)
            && self.destination.contains(&packet.destination)
            && has_port(&self.source_ports, packet.source_port)
            && has_port(&self.destination_ports, packet.destination_port)
            && (self.connections.is_empty() || self.connections.iter().any(|state| state == packet.connection))
    }

    fn matches_everything(&self) -> bool {
        self.protocol.is_none()
            && self.source.prefix_len() == 0
            && self.destination.prefix_len() == 0
            && self.source_ports.is_empty()
            && self.destination_ports.is_empty()
            && self.connections.is_empty()
    }
}

fn has_port(ranges: &[RangeInclusive<u16>], port: u16) -> bool {
    ranges.is_empty() || ranges.iter().any(|range| range.contains(&port))
}

fn read_prefix(rule: &Tree, key: &str) -> Result<IpNet> {
    let text = rule.text(&["match", "ip", key]).unwrap_or("0.0.0.0/0");
    Ok(if text.contains('/') { text.parse()? } else { text.parse::<IpAddr>()?.into() })
}

fn read_ports(rule: &Tree, key: &str) -> Result<Vec<RangeInclusive<u16>>> {
    let mut ranges = Vec::new();
    for (text, _) in rule.entries(&["match", "ip", key]) {
        let (first, last) = text.split_once(':').unwrap_or((text, text));
        ranges.push(first.parse()?..=last.parse()?);
    }
    Ok(ranges)
}

/// The IPv4 rules of one direction of a port. A packet that matches none passes.
#[derive(Debug)]
pub(crate) struct Filter(Vec<Rule>);

impl Filter {
    pub(crate) fn of(tree: &Tree, port: &Tree, direction: &str) -> Result<Self> {
        let mut rules = Vec::new();
        for (name, _) in port.entries(&["acl"]).filter(|(_, attached)| attached.at(&[direction]).is_some()) {
            let list = tree.at(&["acl", name]).with_context(|| format!("there is no list {name}"))?;
            if list.text(&["type"]) != Some("ipv4") {
                continue;
            }
            let mut numbered: Vec<_> = list.entries(&["rule"]).collect();
            numbered.sort_by_key(|(number, _)| number.parse::<u32>().ok());
            for (_, rule) in numbered {
                rules.push(Rule::read(name, rule)?);
            }
        }
        Ok(Self(rules))
    }

    /// Returns the name of the list that drops a packet, or `None` if the packet passes.
    pub(crate) fn dropping_list(&self, packet: &Packet) -> Option<&str> {
        let rule = self.0.iter().find(|rule| rule.matches(packet))?;
        if rule.permits { None } else { Some(&rule.list) }
    }

    pub(crate) fn permits_nothing(&self) -> bool {
        self.0.iter().take_while(|rule| !rule.permits).any(Rule::matches_everything)
    }
}
