//! Packets, the rules that match them, sets of addresses, and how much of all that a DPU takes.
//!
//! The controller decides with these who may reach whom and what it admits, and the agent renders and proves access
//! lists with them. This crate knows neither the controller's records nor NVUE's syntax.

mod addresses;
pub mod limits;
mod lists;
mod packet;
mod rule;
mod walls;

pub use addresses::{Addresses, address_at, any_address, bounds};
pub use lists::{Direction, Effect, ListKind, PortLists, PortPolicy, Rule, RuleSet, acl_entries};
pub use packet::{NEIGHBOR_DISCOVERY, Packet, Protocol, link_scope, unrouted_sources};
pub use rule::{Match, Ports, narrowed};
pub use walls::{WallPrefixes, Walls, metadata_service, wall_entries};
