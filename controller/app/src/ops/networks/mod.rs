//! Tenants' networks on Ethernet: VPCs, security groups, addresses, and who reaches whom.

mod addresses;
pub(super) mod limits;
mod precount;
mod public_ports;
mod reach;
pub(super) mod security_group;
pub(super) mod vpc;
mod vpc_update;
