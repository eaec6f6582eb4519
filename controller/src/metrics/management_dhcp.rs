//! Metrics of the DHCP service for BMCs and DPUs.

use app::management::ManagementNetwork;
use prometheus_client::{
    metrics::{counter::ConstCounter, gauge::ConstGauge},
    registry::Registry,
};
use types::Timestamp;

/// There are none unless the controller manages DHCP.
pub(super) fn register(registry: &mut Registry, network: &ManagementNetwork, now: Timestamp) {
    if network.dhcp().is_none() {
        return;
    }
    let status = network.status();
    let gauge = |value: usize| ConstGauge::new(i64::try_from(value).unwrap_or(i64::MAX));
    let help = "1 if Kea serves the current configuration for BMCs and DPUs, and its leases and log can be read";
    registry.register("management_dhcp_up", help, gauge(status.fault.is_none().into()));
    let help = "Leases on the management networks that have not expired";
    registry.register("management_dhcp_leases", help, gauge(network.leases().active(now).count()));
    let help = "Management addresses that more than one device claims";
    registry.register("management_dhcp_conflicts", help, gauge(status.conflicts.len()));
    let help = "Configurations that Kea has loaded";
    registry.register("management_dhcp_loads", help, ConstCounter::new(status.loads));
    let help = "Times that Kea has lost its configuration, usually by a restart";
    registry.register("management_dhcp_restarts", help, ConstCounter::new(status.restarts));
}
