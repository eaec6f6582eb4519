//! Tenants' networks on Ethernet: VPCs, security groups, addresses, and who reaches whom.
//!
//! # Invariant
//!
//! A change is stored only if every DPU that it touches could still hold its configuration, and no public address would
//! lose its group. Each such DPU then has to confirm a new version. The end of a peering is never refused for its size.
//!
//! # The failure that it prevents
//!
//! A DPU that cannot apply a change keeps its former rules, while its tenant believes that a port is closed.

mod addresses;
pub(super) mod deletion;
pub(super) mod deletions_ahead;
pub(super) mod limits;
mod name_reuse;
mod precount;
mod public_ports;
mod reach;
pub(super) mod security_group;
pub(super) mod vpc;
mod vpc_labels;
mod vpc_update;
