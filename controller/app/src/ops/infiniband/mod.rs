//! InfiniBand: partitions, instances' interfaces, hosts' ports, and the calls of the fabric's agent.

mod agent;
mod interfaces;
mod inventory;
mod partitions;
mod reach;
mod repair;
mod shared_serials;
mod unnamed;
mod word;

pub(super) use interfaces::{has_ports_for, interface_status, link_trouble};
pub(super) use inventory::{change_ports, parse_ports, store_ports};
pub(super) use partitions::asks_for;
pub(super) use repair::accept_ports;
pub(super) use shared_serials::shared_serials;
pub(super) use word::Word;
