//! Tenants' networks on Ethernet: VPCs, security groups, addresses, and who reaches whom.

mod addresses;
pub(super) mod deletion;
pub(super) mod limits;
mod name_reuse;
mod precount;
mod public_ports;
mod reach;
pub(super) mod security_group;
pub(super) mod vpc;
mod vpc_update;
