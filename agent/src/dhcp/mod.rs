//! The built-in DHCP server, which runs in HBN as `dpu-agent dhcp-server`.
//!
//! **Invariant.** An answer depends only on its request, on the port on which that came in, and on the server's file. It
//! leaves by the same port. The server remembers no client, so a host cannot use anything up.
//!
//! **Why a packet socket.** It sees a frame on the host's port, before a bridge or a VRF takes it. So one socket serves
//! bridged and routed ports alike, tells apart the ports of one VLAN, and outlasts interfaces that NVUE makes anew. The
//! server therefore needs no rights once it has that socket.
//!
//! ```text
//! server   reads the file, and answers until its program is replaced
//! socket   receives and sends packets
//! shares   keeps one port from taking all of the server's time
//! packet   takes IP and UDP off a request, and puts them around the answer
//! ipv4     answers DHCPv4
//! ipv6     answers DHCPv6
//! ```

mod ipv4;
mod ipv6;
mod packet;
mod server;
mod shares;
mod socket;
#[cfg(test)]
mod tests;

pub use server::{DhcpServerFault, check_dhcp_server, serve_dhcp};
