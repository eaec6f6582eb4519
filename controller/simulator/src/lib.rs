//! Simulated machines, for `site-controller dev` and the tests.
//!
//! [`SimBmc`] is a minimal BMC on a loopback port, [`VendorBmc`] that of a certain vendor, and [`serve_bmcs`] runs a
//! rack of hosts and their BMCs. [`Hbn`] answers an agent's commands from memory; with the feature `agents`, `run_dpus`
//! runs the real agent on it. [`RecordedBmc`] serves the recording of a real BMC.

mod boot_relay;
#[cfg(feature = "agents")]
mod dpu;
mod hbn;
mod host;
#[cfg(feature = "agents")]
mod infiniband;
mod mutation;
mod names;
pub mod passwords;
mod recorded_bmc;
mod released;

pub use boot_relay::announce_boot_relay;
#[cfg(feature = "agents")]
pub use dpu::{SimDpu, run_dpus};
pub use hbn::{CommandEffect, Hbn, NvueConfig, Output, ROUTE_SERVER};
pub use host::{
    Attestation, BmcFaults, BmcView, DpuCard, FAULT_DIRECTORIES, Power, SimBmc, SimHostConfig, SystemConfig, VendorBmc,
    VendorFaults, controller_address, inventory_report, serve_bmcs,
};
#[cfg(feature = "agents")]
pub use infiniband::run_fabric;
pub use mutation::{Mutation, mutated_bytes, mutated_json, mutated_text};
pub use names::{BMC_PASSWORD, BMC_USER, UEFI_PASSWORD, dpu_name, host_name};
pub use recorded_bmc::RecordedBmc;
#[allow(deprecated, reason = "a released name stays")]
pub use released::wipe_report;
