//! The packets that a rule applies to.

use ipnet::IpNet;

use crate::{Packet, Protocol, any_address};

/// A range of ports, never empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ports {
    first: u16,
    last: u16,
}

impl Ports {
    /// Every port.
    pub const ANY: Self = Self { first: 0, last: u16::MAX };
    /// A range of at most so many ports becomes one ACL rule a port, the only form that HBN is known to take.
    const MAX_SINGLE: u16 = 16;

    /// The ports between two, which are included. `1-65535` is how people write any port, so it includes port 0.
    #[must_use]
    pub fn new(one: u16, other: u16) -> Self {
        match (one.min(other), one.max(other)) {
            (1, u16::MAX) => Self::ANY,
            (first, last) => Self { first, last },
        }
    }

    /// The first and the last port; `None` for any port.
    #[must_use]
    pub fn range(self) -> Option<(u16, u16)> {
        (self != Self::ANY).then_some((self.first, self.last))
    }

    /// The ranges that each get an ACL rule.
    #[must_use]
    pub fn parts(self) -> Vec<Self> {
        if self.last - self.first < Self::MAX_SINGLE {
            (self.first..=self.last).map(|port| Self::new(port, port)).collect()
        } else {
            vec![self]
        }
    }

    fn contains(self, port: u16) -> bool {
        (self.first..=self.last).contains(&port)
    }

    fn intersection(self, other: Self) -> Option<Self> {
        let (first, last) = (self.first.max(other.first), self.last.min(other.last));
        (first <= last).then_some(Self { first, last })
    }
}

impl From<Option<(u16, u16)>> for Ports {
    fn from(range: Option<(u16, u16)>) -> Self {
        range.map_or(Self::ANY, |(first, last)| Self::new(first, last))
    }
}

/// The packets that a rule applies to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Match {
    /// Where they come from.
    pub source: IpNet,
    /// Where they go.
    pub destination: IpNet,
    /// Their protocol; `None` for any.
    pub protocol: Option<Protocol>,
    /// Their source ports.
    pub source_ports: Ports,
    /// Their destination ports, or ICMP types.
    pub destination_ports: Ports,
}

impl Match {
    /// All packets to a prefix.
    #[must_use]
    pub fn to(destination: IpNet) -> Self {
        let source = any_address(destination.addr().is_ipv6());
        Self { source, destination, protocol: None, source_ports: Ports::ANY, destination_ports: Ports::ANY }
    }

    /// The packets in the other direction.
    #[must_use]
    pub fn reversed(self) -> Self {
        Self {
            source: self.destination,
            destination: self.source,
            source_ports: self.destination_ports,
            destination_ports: self.source_ports,
            ..self
        }
    }

    /// Whether they are IPv6.
    #[must_use]
    pub fn is_ipv6(&self) -> bool {
        self.destination.addr().is_ipv6()
    }

    /// Whether a packet is one of them.
    #[must_use]
    pub fn contains(&self, packet: &Packet) -> bool {
        self.source.contains(&packet.source)
            && self.destination.contains(&packet.destination)
            && self.protocol.is_none_or(|protocol| protocol == packet.protocol)
            && self.source_ports.contains(packet.source_port)
            && self.destination_ports.contains(packet.destination_port)
    }

    /// The packets that both apply to, if there are any.
    #[must_use]
    pub fn intersection(&self, other: &Self) -> Option<Self> {
        let inner = |one: IpNet, other: IpNet| match one.contains(&other) {
            true => Some(other),
            false => other.contains(&one).then_some(one),
        };
        if self.protocol.zip(other.protocol).is_some_and(|(one, other)| one != other) {
            return None;
        }
        Some(Self {
            source: inner(self.source, other.source)?,
            destination: inner(self.destination, other.destination)?,
            protocol: self.protocol.or(other.protocol),
            source_ports: self.source_ports.intersection(other.source_ports)?,
            destination_ports: self.destination_ports.intersection(other.destination_ports)?,
        })
    }
}

/// The part of a first-match list that applies within `scope`: each rule with its match cut down to that, up to the first
/// one that covers all of it.
pub fn narrowed<T>(scope: Match, rules: impl IntoIterator<Item = (Match, T)>) -> Vec<(Match, T)> {
    let mut within = Vec::new();
    for (packets, rule) in rules {
        let Some(both) = packets.intersection(&scope) else { continue };
        within.push((both, rule));
        if both == scope {
            break;
        }
    }
    within
}

#[cfg(test)]
mod tests {
    use super::*;

    fn to(prefix: &str, protocol: Option<Protocol>, ports: Option<(u16, u16)>) -> Match {
        Match { protocol, destination_ports: ports.into(), ..Match::to(prefix.parse().unwrap()) }
    }

    #[test]
    fn long_ranges_of_ports_are_one_rule() {
        for (first, last, rules) in [(443, 443, 1), (80, 95, 16), (80, 96, 1), (1024, 65535, 1), (1, 65535, 1)] {
            assert_eq!(Ports::new(first, last).parts().len(), rules, "{first}-{last}");
        }
        assert_eq!((Ports::new(1, 65535).range(), Ports::new(2, 65535).range()), (None, Some((2, 65535))));
    }

    #[test]
    fn a_list_is_cut_down_to_a_scope() {
        let (tcp, udp) = (Some(Protocol::TCP), Some(Protocol::UDP));
        let scope = to("192.0.2.80/32", tcp, Some((8000, 8999)));
        let rules = [
            (to("0.0.0.0/0", udp, None), "other protocol"),
            (to("198.51.100.0/24", None, None), "other prefix"),
            (to("::/0", None, None), "other family"),
            (to("192.0.2.0/24", tcp, Some((22, 8080))), "part"),
            (to("0.0.0.0/0", None, None), "all"),
            (to("0.0.0.0/0", tcp, None), "never reached"),
        ];
        assert_eq!(narrowed(scope, rules), [(to("192.0.2.80/32", tcp, Some((8000, 8080))), "part"), (scope, "all")]);
    }
}
