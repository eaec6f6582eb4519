//! The bytes of a probe. Pure.

use std::net::{IpAddr, Ipv4Addr};

use anyhow::{Result, bail};
use etherparse::PacketBuilder;

use crate::{model::Mac, scenario::Payload};

/// Bytes that only one probe carries.
pub(crate) type Token = [u8; 16];

const BROADCAST: Mac = [0xff; 6];
const IPV4: u16 = 0x0800;
const ARP: u16 = 0x0806;
const VLAN: u16 = 0x8100;
const IPV6: u16 = 0x86dd;
/// Reserved for local experiments.
const EXPERIMENTAL: u16 = 0x88b5;
const VXLAN_PORT: u16 = 4789;
const NEIGHBOR_SOLICITATION: u8 = 135;
const JUMBO_BYTES: usize = 9000;

/// How a probe is made.
#[derive(Debug, Clone)]
pub(crate) struct Recipe {
    pub(crate) payload: Payload,
    pub(crate) source: IpAddr,
    pub(crate) destination: IpAddr,
    /// The sender's MAC address.
    pub(crate) mac: Mac,
    pub(crate) wrapping: Wrapping,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Wrapping {
    /// The sender's kernel routes it.
    None,
    /// In a frame to this address.
    Frame { to: Mac, tag: Option<u16> },
    /// In a frame to this address, in VXLAN to `endpoint`.
    Vxlan { to: Mac, vni: u32, endpoint: IpAddr },
}

/// What the sender's kernel is given.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Bytes {
    Packet(IpAddr, Vec<u8>),
    Frame(Vec<u8>),
}

impl Recipe {
    /// The probe with this token, from this port.
    pub(crate) fn bytes(&self, token: &Token, port: u16) -> Result<Bytes> {
        let frame = |to: Mac, tag: Option<u16>, kind: u16, body: &[u8]| {
            let tag = tag.map(|tag| [VLAN.to_be_bytes(), tag.to_be_bytes()].concat()).unwrap_or_default();
            [&to[..], &self.mac, &tag, &kind.to_be_bytes(), body].concat()
        };
        let inner = || packet(self.source, self.destination, self.payload, port, token);
        let kind = if self.destination.is_ipv6() { IPV6 } else { IPV4 };
        Ok(match (self.payload, self.wrapping) {
            (Payload::Frame, _) => Bytes::Frame(frame(BROADCAST, None, EXPERIMENTAL, token)),
            (Payload::Arp, _) => Bytes::Frame(frame(BROADCAST, None, ARP, &self.arp(token)?)),
            (_, Wrapping::None) => Bytes::Packet(self.destination, inner()?),
            (_, Wrapping::Frame { to, tag }) => Bytes::Frame(frame(to, tag, kind, &inner()?)),
            (_, Wrapping::Vxlan { to, vni, endpoint }) => {
                let body =
                    [&[0x08, 0, 0, 0][..], &(vni << 8).to_be_bytes(), &frame(to, None, kind, &inner()?)].concat();
                Bytes::Packet(endpoint, packet(self.source, endpoint, Payload::Udp(VXLAN_PORT), port, &body)?)
            }
        })
    }

    /// A request for an address that nobody has, so that no DPU answers it instead of passing it on.
    fn arp(&self, token: &Token) -> Result<Vec<u8>> {
        let IpAddr::V4(source) = self.source else { bail!("ARP is for IPv4") };
        let ethernet_ipv4_request = [0, 1, 8, 0, 6, 4, 0, 1];
        let nobody = Ipv4Addr::from_bits(source.to_bits() | 0xfe);
        Ok([&ethernet_ipv4_request[..], &self.mac, &source.octets(), &[0; 6], &nobody.octets(), token].concat())
    }
}

fn packet(source: IpAddr, destination: IpAddr, payload: Payload, port: u16, body: &[u8]) -> Result<Vec<u8>> {
    // Neighbour discovery needs the highest hop limit.
    let ip = match (source, destination) {
        (IpAddr::V4(from), IpAddr::V4(to)) => PacketBuilder::ipv4(from.octets(), to.octets(), 64),
        (IpAddr::V6(from), IpAddr::V6(to)) => PacketBuilder::ipv6(from.octets(), to.octets(), u8::MAX),
        _ => bail!("{source} and {destination} are of different families"),
    };
    let mut bytes = Vec::new();
    match (payload, destination.is_ipv6()) {
        (Payload::Udp(to), _) => ip.udp(port, to).write_to_vec(&mut bytes, body)?,
        (Payload::Tcp(to), _) => ip.tcp(port, to, 1, 1024).syn().write_to_vec(&mut bytes, body)?,
        (Payload::Icmp, false) => ip.icmpv4_echo_request(port, 1).write_to_vec(&mut bytes, body)?,
        (Payload::Icmp, true) => ip.icmpv6_echo_request(port, 1).write_to_vec(&mut bytes, body)?,
        (Payload::Solicitation, true) => {
            ip.icmpv6_raw(NEIGHBOR_SOLICITATION, 0, [0; 4]).write_to_vec(&mut bytes, body)?
        }
        (Payload::Jumbo, false) => {
            let (echo, mut body) = (ip.icmpv4_echo_request(port, 1), body.to_vec());
            body.resize(JUMBO_BYTES - echo.size(0), 0);
            echo.write_to_vec(&mut bytes, &body)?;
        }
        _ => bail!("{payload:?} cannot be sent to {destination}"),
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use etherparse::{SlicedPacket, TransportSlice};

    use super::*;

    const TOKEN: Token = *b"0123456789abcdef";

    fn bytes(payload: Payload, wrapping: Wrapping) -> Bytes {
        let (source, destination) = ([10, 0, 0, 1].into(), [10, 0, 0, 2].into());
        Recipe { payload, source, destination, mac: [2; 6], wrapping }.bytes(&TOKEN, 4000).unwrap()
    }

    #[test]
    fn a_tunnel_carries_the_whole_frame() {
        let endpoint = [10, 9, 9, 9].into();
        let Bytes::Packet(to, outer) = bytes(Payload::Udp(53), Wrapping::Vxlan { to: [4; 6], vni: 0x0102, endpoint })
        else {
            panic!("no packet")
        };
        let Some(TransportSlice::Udp(udp)) = SlicedPacket::from_ip(&outer).unwrap().transport else { panic!("no UDP") };
        let (header, inner) = udp.payload().split_at(8);
        assert_eq!((to, udp.destination_port(), header), (endpoint, 4789, &[8, 0, 0, 0, 0, 1, 2, 0][..]));
        assert_eq!(Bytes::Frame(inner.into()), bytes(Payload::Udp(53), Wrapping::Frame { to: [4; 6], tag: None }));
    }

    #[test]
    fn a_tagged_frame_has_its_tag_before_the_packet() {
        let Bytes::Frame(frame) = bytes(Payload::Tcp(80), Wrapping::Frame { to: [4; 6], tag: Some(101) }) else {
            panic!("no frame")
        };
        assert_eq!(frame[12..18], [0x81, 0, 0, 101, 8, 0]);
        let transport = SlicedPacket::from_ethernet(&frame).unwrap().transport;
        assert!(matches!(transport, Some(TransportSlice::Tcp(tcp)) if tcp.syn() && tcp.payload() == TOKEN));
    }

    #[test]
    fn a_jumbo_packet_fills_the_mtu() {
        assert!(matches!(bytes(Payload::Jumbo, Wrapping::None), Bytes::Packet(_, packet) if packet.len() == 9000));
    }
}
