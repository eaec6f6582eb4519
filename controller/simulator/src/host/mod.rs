//! Simulated hosts and BMCs: each BMC is a Redfish service on its own port. A restart boots a host that gets its task
//! from the controller and reports it as done, like the discovery image of a site.

mod bmc;
mod boot;
mod config;
mod described;
mod hardware;
mod identity;
mod moved;
mod new_firmware;
mod profile;
mod redfish;
mod relayed;
mod serve;
mod vendor;
mod vendor_bmc;
mod vendor_bundle;
mod vendor_faults;
mod vendor_firmware;
mod vendor_log;
mod vendor_post;
mod vendor_service;

pub use bmc::{BmcFaults, BmcView, Power};
pub use boot::controller_address;
pub use config::{SimHostConfig, SystemConfig};
pub use hardware::{inventory_report, wipe_report};
pub use identity::DpuCard;
pub use serve::{SimBmc, serve_bmcs};
pub use vendor_bmc::VendorBmc;
pub use vendor_faults::VendorFaults;
