//! Simulated machines, for `site-controller dev` and the tests.
//!
//! [`SimBmc`] is a minimal BMC on a loopback port, [`VendorBmc`] that of a certain vendor, and [`serve_bmcs`] runs a
//! rack of hosts and their BMCs.

mod host;
mod mutation;
mod names;
pub mod passwords;

pub use host::{
    BmcFaults, BmcView, Power, SimBmc, SimHostConfig, SystemConfig, VendorBmc, VendorFaults, controller_address,
    serve_bmcs,
};
pub use mutation::{Mutation, mutated_bytes, mutated_json, mutated_text};
pub use names::{BMC_PASSWORD, BMC_USER, UEFI_PASSWORD, dpu_name, host_name};
