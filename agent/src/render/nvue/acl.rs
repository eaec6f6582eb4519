//! Access lists as the templates get them: numbered rules.

use serde::Serialize;
use traffic::{Effect, Match, NEIGHBOR_DISCOVERY, Ports, Protocol, Rule};

use super::numbers::Numbers;
use crate::render::error::RenderError;

/// The number of the rule that ends a list, if it has one that matches everything.
const CATCH_ALL: u32 = 65535;

/// One access list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct Acl {
    pub(super) name: String,
    family: &'static str,
    pub(super) rules: Vec<AclRule>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct AclRule {
    number: u32,
    action: &'static str,
    in_software: bool,
    conntrack: &'static [&'static str],
    protocol: Option<&'static str>,
    source: Option<String>,
    source_port: Option<AclPorts>,
    destination: Option<String>,
    destination_port: Option<AclPorts>,
    icmpv6_type: Option<&'static str>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(untagged)]
enum AclPorts {
    One(u16),
    Range(String),
}

impl AclPorts {
    fn of(ports: Ports) -> Option<Self> {
        let (first, last) = ports.range()?;
        Some(if first == last { Self::One(first) } else { Self::Range(format!("{first}:{last}")) })
    }
}

/// A protocol family, with the names that lists and NVUE give it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum IpFamily {
    V4,
    V6,
}

impl IpFamily {
    pub(super) const BOTH: [Self; 2] = [Self::V4, Self::V6];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::V4 => "ipv4",
            Self::V6 => "ipv6",
        }
    }

    pub(super) fn is_ipv6(self) -> bool {
        self == Self::V6
    }

    /// All its packets.
    pub(super) fn everything(self) -> Match {
        Match::to(traffic::any_address(self.is_ipv6()))
    }
}

impl AclRule {
    fn new(number: u32, packets: Match, effect: Effect) -> Self {
        let prefix = |prefix: ipnet::IpNet| (prefix.prefix_len() > 0).then(|| prefix.to_string());
        let discovery = NEIGHBOR_DISCOVERY.iter().find(|(kind, _)| {
            packets.protocol == Some(Protocol::ICMP6) && packets.destination_ports == Ports::new(*kind, *kind)
        });
        Self {
            number,
            action: if effect == Effect::Deny { "deny" } else { "permit" },
            in_software: false,
            conntrack: match effect {
                Effect::Deny | Effect::Permit => &[],
                Effect::Track => &["new", "established"],
                // ICMP errors, without which a connection over a narrower path hangs.
                Effect::PermitReplies if packets.protocol == Some(Protocol::icmp(packets.is_ipv6())) => {
                    &["established", "related"]
                }
                Effect::PermitReplies => &["established"],
            },
            protocol: packets.protocol.and_then(Protocol::name),
            source: prefix(packets.source),
            source_port: AclPorts::of(packets.source_ports),
            destination: prefix(packets.destination),
            destination_port: AclPorts::of(packets.destination_ports).filter(|_| discovery.is_none()),
            icmpv6_type: discovery.map(|(_, name)| *name),
        }
    }
}

impl Acl {
    /// A list of the rules that are of a family, numbered from `first`; none if there is no such rule.
    pub(super) fn new(name: String, family: IpFamily, first: u32, rules: &[Rule]) -> Result<Option<Self>, RenderError> {
        let mut numbers = Numbers::new(&name, first, CATCH_ALL);
        let mut numbered = Vec::new();
        let mut rules = rules.iter().filter(|(packets, _)| packets.is_ipv6() == family.is_ipv6()).peekable();
        while let Some((packets, effect)) = rules.next() {
            if rules.peek().is_none() && (*packets, *effect) == (family.everything(), Effect::Deny) {
                numbers.from(CATCH_ALL);
            }
            for source_ports in packets.source_ports.parts() {
                for destination_ports in packets.destination_ports.parts() {
                    let packets = Match { source_ports, destination_ports, ..*packets };
                    numbered.push(AclRule::new(numbers.take()?, packets, *effect));
                }
            }
        }
        Ok((!numbered.is_empty()).then_some(Self { name, family: family.name(), rules: numbered }))
    }

    /// Blocks a host's DHCP requests on the overlay: the server of another DPU would answer with its own host's address.
    pub(super) fn no_dhcp_flood(name: &str, family: IpFamily) -> Self {
        let (destination, source_port, destination_port) = match family {
            IpFamily::V4 => ("255.255.255.255", Some(68), 67),
            IpFamily::V6 => ("ff02::1:2", None, 547),
        };
        let rule = AclRule {
            in_software: true,
            protocol: Protocol::UDP.name(),
            source_port: source_port.map(AclPorts::One),
            destination: Some(destination.into()),
            destination_port: Some(AclPorts::One(destination_port)),
            ..AclRule::new(10, family.everything(), Effect::Deny)
        };
        Self { name: name.into(), family: family.name(), rules: vec![rule] }
    }
}
