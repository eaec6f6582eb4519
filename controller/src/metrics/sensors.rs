//! The faults of hosts' parts, and the passes that find them.

use app::sensors::SensorFigures;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{
        counter::ConstCounter,
        family::Family,
        gauge::{ConstGauge, Gauge},
    },
    registry::Registry,
};

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OfClass {
    class: &'static str,
}

pub(super) fn register(registry: &mut Registry, figures: &SensorFigures) {
    let number = |count: u64| i64::try_from(count).unwrap_or(i64::MAX);
    let hosts = Family::<OfClass, Gauge>::default();
    for (class, count) in &figures.hosts {
        hosts.get_or_create_owned(&OfClass { class }).set(number(*count));
    }
    let help = "Hosts with a fault of their hardware: `leak`, `critical`, `warning`, `intrusion` or `broken`";
    registry.register("hosts_with_hardware_fault", help, hosts);
    let help = "Hosts whose BMCs were not read completely in five quick or two full passes in a row";
    registry.register("sensors_unread_hosts", help, ConstGauge::new(number(figures.unread)));
    let help = "Quick passes over hosts' BMCs";
    registry.register("sensors_quick_passes", help, ConstCounter::new(figures.quick_passes));
    registry.register("sensors_full_passes", "Full passes over hosts' BMCs", ConstCounter::new(figures.full_passes));
    let help = "How long the most overdue quick pass has waited";
    registry.register("sensors_delay_seconds", help, ConstGauge::new(number(figures.delay.as_secs())));
}
