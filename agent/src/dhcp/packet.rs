//! Turns an IP packet from a host's port into the IP packet that answers it. Pure.

use std::net::Ipv6Addr;

use etherparse::{NetSlice, PacketBuilder, SlicedPacket, TransportSlice};

use super::{ipv4, ipv6};
use crate::parse::DhcpFile;

pub(super) const IPV4_SERVER_PORT: u16 = 67;
pub(super) const IPV6_SERVER_PORT: u16 = 547;
const IPV4_CLIENT_PORT: u16 = 68;
const IPV6_CLIENT_PORT: u16 = 546;

/// Clients of DHCPv6 send all their messages to this group.
pub(super) const ALL_SERVERS: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 1, 2);
/// Hosts' firewalls take answers only from a link-local address. A bridge's port may have none, and nothing is ever
/// sent back to it, so all servers use this one.
const IPV6_SOURCE: Ipv6Addr = Ipv6Addr::new(0xfe80, 0, 0, 0, 0, 0, 0xd4c9, 0x547);
const HOP_LIMIT: u8 = 64;

/// An IP packet for the host.
pub(super) struct Reply {
    /// These words for the log have nothing that the host has sent.
    pub(super) summary: String,
    pub(super) packet: Vec<u8>,
}

/// Returns the answer to a packet that has come in on a port, if it gets one.
pub(super) fn reply(request: &[u8], port_name: &str, file: &DhcpFile) -> Option<Reply> {
    let request = SlicedPacket::from_ip(request).ok()?;
    // The checksum is not compared, because a virtual link leaves it unfinished.
    let TransportSlice::Udp(udp) = request.transport? else { return None };
    let mut packet = Vec::new();
    match (request.net?, udp.destination_port()) {
        (NetSlice::Ipv4(ip), IPV4_SERVER_PORT) => {
            let port = file.ipv4.get(port_name)?;
            let answer = ipv4::answer(udp.payload(), ip.header().destination().into(), port, file.times)?;
            let headers = PacketBuilder::ipv4(port.gateway.octets(), answer.to.octets(), HOP_LIMIT);
            headers.udp(IPV4_SERVER_PORT, IPV4_CLIENT_PORT).write_to_vec(&mut packet, &answer.payload).ok()?;
            Some(Reply { summary: format!("{:?} for {}", answer.kind, port.address), packet })
        }
        (NetSlice::Ipv6(ip), IPV6_SERVER_PORT) if ip.header().destination() == ALL_SERVERS.octets() => {
            let port = file.ipv6.get(port_name)?;
            let client = Some(Ipv6Addr::from(ip.header().source())).filter(Ipv6Addr::is_unicast_link_local)?;
            let (kind, payload) = ipv6::answer(udp.payload(), port, file.times)?;
            let headers = PacketBuilder::ipv6(IPV6_SOURCE.octets(), client.octets(), HOP_LIMIT);
            headers.udp(IPV6_SERVER_PORT, IPV6_CLIENT_PORT).write_to_vec(&mut packet, &payload).ok()?;
            Some(Reply { summary: format!("{kind:?} for {}", port.address), packet })
        }
        _ => None,
    }
}
