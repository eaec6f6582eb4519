//! This module records which InfiniBand partition each host port should be in, and compares that with what the fabric
//! shows. It does no I/O.
//!
//! A partition is known by its key (P_Key), and tenants' keys come from the site's *pool*. Each port has a table of
//! keys, and so has the switch port that faces it. `fabric-agent` has the subnet manager set these tables, and sends
//! back a *reading* of each port.
//!
//! # Invariant
//!
//! A port is assigned at most one partition. A key that the port was assigned, or was read with, stays on record until
//! a reading of the port's current version shows that the key is gone.
//!
//! # The failure that it prevents
//!
//! The fabric applies a change late, or not at all. If a key counted as removed once its removal was requested, the
//! host's next tenant could reach the former tenant's hosts.
//!
//! # Order of steps
//!
//! 1. The host's inventory names its ports: [`HostPorts::take_inventory`].
//! 2. The driver `infiniband` assigns each port a partition or none: [`Port::want`].
//! 3. A reading confirms the assignment, or shows surplus keys: [`Port::take`].
//! 4. A port on another host's cable is in doubt, and loses its assignment: [`Cabling::locate`]. An inventory,
//!    [`HostPorts::take_serials`] or an operator ends the doubt. [`MovedAdapters`] raises and ends it by what all BMCs show.
//! 5. [`Standing`] compares the stored ports with the instance's request, for rules, tenants and operators.
//!
//! # Limits
//!
//! An adapter takes its key along to another host's cable until the agent has reported that cable. Keys outside
//! the pool are recorded but not judged.

mod cabling;
mod known_serials;
mod moved_adapters;
mod place;
mod port;
mod port_state;
mod ports;
mod repair;
mod restore;
mod serials;
mod standing;
#[cfg(test)]
mod tests;

pub use cabling::Cabling;
pub use moved_adapters::MovedAdapters;
pub use place::{Cable, Place};
pub use port::{Link, Membership, Port};
pub use port_state::PortState;
pub use ports::{FabricState, HostPorts, MissingPort};
pub use repair::WrongSlot;
pub use standing::{Standing, partition_of};
