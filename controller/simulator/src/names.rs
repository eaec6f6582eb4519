//! Names and initial credentials of simulated machines.

/// User of simulated BMCs.
pub const BMC_USER: &str = "root";
/// That user's password.
pub const BMC_PASSWORD: &str = "canary-Zq7-bmc";
/// The UEFI password of simulated sites.
pub const UEFI_PASSWORD: &str = "canary-Zq7-uefi";

/// Name of a host, counted from 1.
#[must_use]
pub fn host_name(host: usize) -> String {
    format!("host-{host}")
}

/// Name of a host's DPU, counted from 0. It is the controller's default.
#[must_use]
pub fn dpu_name(host: usize, place: usize) -> String {
    format!("host-{host}-dpu{place}")
}
