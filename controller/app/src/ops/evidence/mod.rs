//! Reports that show what a host is and what was done to it: hardware, wipes, tests and measured boots.

pub(super) mod dhcp_evidence;
mod dhcp_suppression;
mod discovery;
pub(super) mod hardware;
mod hardware_report;
pub(super) mod image_order;
pub(super) mod image_status;
mod measured_boot;
mod parts;
pub(super) mod results;
mod sensors;
mod supernics;
mod validation;
pub(super) mod waiver;
mod wipes;
