//! Simulated hosts and BMCs: each BMC is a Redfish service on its own port, with the behaviour of a profile. A restart
//! boots a host that runs the steps of the discovery image on a fake machine.

mod accounts;
mod boot;
mod cards;
mod config;
mod console;
mod described;
mod firmware_accounts;
mod hardware;
mod identity;
mod moved;
mod new_firmware;
mod parts;
mod profile;
mod relayed;
mod serve;
mod tpm;
mod vendor;
mod vendor_bmc;
mod vendor_bundle;
mod vendor_faults;
mod vendor_firmware;
mod vendor_log;
mod vendor_post;
mod vendor_power;
mod vendor_service;

pub use boot::{FAULT_DIRECTORIES, controller_address};
pub use config::{SimHostConfig, SystemConfig};
pub(crate) use hardware::inventory;
pub use hardware::inventory_report;
pub use identity::DpuCard;
pub use serve::{SimBmc, serve_bmcs};
pub use tpm::Attestation;
pub use vendor_bmc::VendorBmc;
pub use vendor_faults::{BmcFaults, VendorFaults};
pub use vendor_power::{BmcView, Power};
