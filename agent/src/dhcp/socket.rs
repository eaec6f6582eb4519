//! The packet socket on which requests arrive from all interfaces, and the groups that bring those of DHCPv6.

use std::{io, os::fd::AsRawFd as _, time::Duration};

use nix::{
    errno::Errno,
    libc,
    net::if_::{if_indextoname, if_nametoindex},
    sys::socket::{LinkAddr, MsgFlags, recvfrom, sendto},
};
use socket2::{Domain, Protocol, SockFilter, Socket, Type};

use super::packet::{ALL_SERVERS, IPV4_SERVER_PORT, IPV6_SERVER_PORT};

/// Only a socket for all protocols sees a frame before its bridge does.
const ALL_PROTOCOLS: u16 = 3;

/// Receives the IP packets for DHCP servers that come in on any interface.
pub(super) struct PacketSocket(Socket);

/// The interface on which a packet has come in, and the MAC address that has sent it.
pub(super) struct Sender(LinkAddr);

impl Sender {
    pub(super) fn interface_index(&self) -> usize {
        self.0.ifindex()
    }

    /// Returns `None` if the interface is gone.
    pub(super) fn interface(&self) -> Option<String> {
        if_indextoname(u32::try_from(self.0.ifindex()).ok()?).ok()?.into_string().ok()
    }
}

impl PacketSocket {
    /// Opens the socket, which takes root's rights. It waits for a packet for at most `patience`.
    pub(super) fn open(patience: Duration) -> io::Result<Self> {
        let socket = Socket::new(Domain::PACKET, Type::DGRAM, Some(Protocol::from(i32::from(ALL_PROTOCOLS.to_be()))))?;
        socket.attach_filter(&filter(&[]))?;
        socket.set_read_timeout(Some(patience))?;
        Ok(Self(socket))
    }

    /// Has the kernel drop what comes in on the interfaces with these indexes, and on no others.
    pub(super) fn ignore(&self, interfaces: &[usize]) -> io::Result<()> {
        self.0.attach_filter(&filter(interfaces))
    }

    /// Returns the next packet, or `None` if none has come in time. A packet that is longer than the buffer is cut.
    pub(super) fn receive<'b>(&self, buffer: &'b mut [u8]) -> io::Result<Option<(&'b [u8], Sender)>> {
        match recvfrom::<LinkAddr>(self.0.as_raw_fd(), buffer) {
            Ok((length, link)) => {
                // What has arrived before the filter was attached may be on its way out.
                let sender = link.filter(|link| link.pkttype() != libc::PACKET_OUTGOING).map(Sender);
                Ok(buffer.get(..length).zip(sender))
            }
            Err(Errno::EAGAIN | Errno::EINTR) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Sends a packet back to where a request has come from. It never waits for a host that takes none.
    pub(super) fn send(&self, packet: &[u8], to: &Sender) -> io::Result<()> {
        sendto(self.0.as_raw_fd(), packet, &to.0, MsgFlags::MSG_DONTWAIT)?;
        Ok(())
    }
}

/// Returns the program with which the kernel drops all but incoming UDP for the two server ports, and all that comes
/// from the `ignored` interfaces.
fn filter(ignored: &[usize]) -> Vec<SockFilter> {
    // These are classic BPF's operations, and the places at which it finds facts about a packet.
    const LOAD_WORD: u16 = 0x20;
    const LOAD_HALF: u16 = 0x28;
    const LOAD_BYTE: u16 = 0x30;
    const LOAD_IPV4_HEADER_LENGTH: u16 = 0xb1;
    const LOAD_HALF_BEHIND_HEADER: u16 = 0x48;
    const JUMP_IF_EQUAL: u16 = 0x15;
    const RETURN: u16 = 0x06;
    const ETHER_TYPE: u32 = 0xffff_f000;
    const DIRECTION: u32 = 0xffff_f004;
    const INTERFACE: u32 = 0xffff_f008;
    const UDP: u32 = 17;

    let step = |operation, value| SockFilter::new(operation, 0, 0, value);
    // It skips `then` steps if the loaded value is this one, and `otherwise` steps if it is not.
    let if_equal = |value, then, otherwise| SockFilter::new(JUMP_IF_EQUAL, then, otherwise, value);
    let mut program = vec![step(LOAD_WORD, INTERFACE)];
    for index in ignored.iter().filter_map(|index| u32::try_from(*index).ok()) {
        program.extend([if_equal(index, 0, 1), step(RETURN, 0)]);
    }
    program.extend([
        step(LOAD_WORD, DIRECTION),
        if_equal(libc::PACKET_OUTGOING.into(), 13, 0),
        step(LOAD_WORD, ETHER_TYPE),
        if_equal(0x0800, 0, 5),
        step(LOAD_BYTE, 9),
        if_equal(UDP, 0, 9),
        step(LOAD_IPV4_HEADER_LENGTH, 0),
        step(LOAD_HALF_BEHIND_HEADER, 2),
        if_equal(IPV4_SERVER_PORT.into(), 5, 6),
        if_equal(0x86dd, 0, 5),
        step(LOAD_BYTE, 6),
        if_equal(UDP, 0, 3),
        step(LOAD_HALF, 42),
        if_equal(IPV6_SERVER_PORT.into(), 0, 1),
        step(RETURN, u32::MAX),
        step(RETURN, 0),
    ]);
    program
}

/// Keeps ports in the group of DHCPv6 servers. Otherwise a routed port's hardware may drop the requests.
#[derive(Default)]
pub(super) struct Memberships {
    /// This socket holds the memberships of the interfaces with these indexes.
    joined: Option<(Vec<u32>, Socket)>,
}

impl Memberships {
    /// Joins again if the ports are others, or were made anew.
    pub(super) fn follow<'a>(&mut self, ports: impl Iterator<Item = &'a String>) {
        let indexes: Vec<u32> = ports.filter_map(|name| if_nametoindex(name.as_str()).ok()).collect();
        if self.joined.as_ref().is_some_and(|(joined, _)| *joined == indexes) {
            return;
        }
        let Ok(socket) = Socket::new(Domain::IPV6, Type::DGRAM, None) else { return };
        for index in &indexes {
            // This fails for a port without IPv6 of its own. That is a bridge's, which takes all frames anyway.
            let _ = socket.join_multicast_v6(&ALL_SERVERS, *index);
        }
        self.joined = Some((indexes, socket));
    }
}
