//! Packets, the rules that match them, and sets of addresses.
//!
//! The controller decides with these who may reach whom, and the agent renders and proves access lists with them. This
//! crate knows neither sites nor NVUE.

mod addresses;
mod packet;
mod rule;

pub use addresses::{Addresses, address_at, any_address, bounds};
pub use packet::{NEIGHBOR_DISCOVERY, Packet, Protocol, link_scope, unrouted_sources};
pub use rule::{Match, Ports, narrowed};
