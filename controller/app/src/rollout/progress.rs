//! `sitectl` and the web UI show the same count of a rollout's DPUs.

use proto::site;

/// Returns how many DPUs have confirmed the target or, on its way back, may still run it.
#[must_use]
pub fn dpus_on_target(status: &site::Rollout) -> u32 {
    match status.state.as_str() {
        "rolling_back" | "rolled_back" => status.reached_dpus,
        // A controller of 0.4.0 does not count confirmations.
        _ => status.confirmed_dpus.unwrap_or(status.reached_dpus),
    }
}
