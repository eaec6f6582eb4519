//! Simulated agents have no metadata service, which would need a port. Their hosts call the controller in its place.

use proto::{forge::DpuNetworkStatus, health::HealthProbeSuccess};
use types::installer::RELAY_TARGET;

/// Adds to an agent's report that it relays the boot requests of its host.
pub fn announce_boot_relay(report: &mut DpuNetworkStatus) {
    if let Some(health) = &mut report.dpu_health {
        health
            .successes
            .push(HealthProbeSuccess { id: "MetadataService".to_owned(), target: Some(RELAY_TARGET.to_owned()) });
    }
}
