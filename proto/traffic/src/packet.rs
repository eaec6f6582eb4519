//! What access lists see of a packet.

use std::{
    fmt,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
};

use ipnet::IpNet;

/// The number of an IP protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Protocol(pub u8);

impl Protocol {
    /// ICMP of IPv4.
    pub const ICMP: Self = Self(1);
    /// TCP.
    pub const TCP: Self = Self(6);
    /// UDP.
    pub const UDP: Self = Self(17);
    /// ICMP of IPv6.
    pub const ICMP6: Self = Self(58);
    const NAMES: [(Self, &str); 4] =
        [(Self::ICMP, "icmp"), (Self::TCP, "tcp"), (Self::UDP, "udp"), (Self::ICMP6, "icmpv6")];

    /// The ICMP of a family.
    #[must_use]
    pub fn icmp(ipv6: bool) -> Self {
        if ipv6 { Self::ICMP6 } else { Self::ICMP }
    }

    /// Its name, if it is one of the four that rules name.
    #[must_use]
    pub fn name(self) -> Option<&'static str> {
        Self::NAMES.iter().find(|(protocol, _)| *protocol == self).map(|(_, name)| *name)
    }

    /// The protocol with this name or number.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let named = Self::NAMES.iter().find(|(_, name)| *name == text).map(|(protocol, _)| *protocol);
        named.or_else(|| text.parse().ok().map(Self))
    }

    /// Whether it is TCP or UDP.
    #[must_use]
    pub fn has_ports(self) -> bool {
        matches!(self, Self::TCP | Self::UDP)
    }
}

/// The ICMPv6 types without which a host finds neither router nor neighbor, with their names.
pub const NEIGHBOR_DISCOVERY: [(u16, &str); 3] =
    [(133, "router-solicitation"), (135, "neighbor-solicitation"), (136, "neighbor-advertisement")];

/// IPv6's link-local unicast and multicast addresses.
#[must_use]
pub fn link_scope() -> [IpNet; 2] {
    [(0xfe80, 10), (0xff02, 16)]
        .map(|(first, length)| IpNet::new_assert(Ipv6Addr::new(first, 0, 0, 0, 0, 0, 0, 0).into(), length))
}

/// What a host sends from before it has an address. No host holds an address in these beyond its own link.
#[must_use]
pub fn unrouted_sources() -> [IpNet; 3] {
    let [link_local, _] = link_scope();
    [IpNet::new_assert(Ipv4Addr::UNSPECIFIED.into(), 8), IpNet::new_assert(Ipv6Addr::UNSPECIFIED.into(), 8), link_local]
}

/// The header of a packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Packet {
    /// Source address.
    pub source: IpAddr,
    /// Destination address.
    pub destination: IpAddr,
    /// IP protocol.
    pub protocol: Protocol,
    /// Source port; 0 without ports.
    pub source_port: u16,
    /// Destination port, or the type of an ICMP message.
    pub destination_port: u16,
}

impl Packet {
    /// The packet in the other direction.
    #[must_use]
    pub fn reply(&self) -> Self {
        let (source_port, destination_port) =
            if self.protocol.has_ports() { (self.destination_port, self.source_port) } else { (0, 0) };
        Self { source: self.destination, destination: self.source, source_port, destination_port, ..*self }
    }
}

impl fmt::Display for Packet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { source, destination, protocol, source_port, destination_port } = self;
        match protocol.name() {
            Some(name) if protocol.has_ports() => {
                write!(f, "{name} from {source} port {source_port} to {destination} port {destination_port}")
            }
            Some(name) => write!(f, "{name} from {source} to {destination}"),
            None => write!(f, "IP protocol {} from {source} to {destination}", protocol.0),
        }
    }
}
