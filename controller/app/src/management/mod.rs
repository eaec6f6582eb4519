//! The management network: the leases of BMCs and DPUs, and the exploration of BMCs that is under way.

mod explorations;
mod leases;
mod network;
mod ports;

pub use explorations::{Exploration, ExplorationSuppressed};
pub(crate) use explorations::{SUPPRESS as SUPPRESS_EXPLORATION, suppression as exploration_suppression};
pub use leases::Leases;
pub use network::{DhcpStatus, ManagementNetwork};
pub(crate) use ports::macs_for;
pub use ports::suppressed_macs;
