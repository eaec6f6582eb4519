//! What the boot service has served.

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OfTarget {
    target: &'static str,
}

/// The counters of the boot service. Clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct BootMetrics {
    scripts: Family<OfTarget, Counter>,
    pub(crate) connections: Gauge,
    pub(crate) refused: Counter,
    pub(crate) sent_bytes: Counter,
}

impl BootMetrics {
    pub(crate) fn count_script(&self, target: &'static str) {
        self.scripts.get_or_create_owned(&OfTarget { target }).inc();
    }

    pub(super) fn register(&self, registry: &mut Registry) {
        // From 0, so that the first error shows as an increase.
        self.scripts.get_or_create_owned(&OfTarget { target: "error" }).inc_by(0);
        let help = "Requests for `/boot`, by what the script boots: `discovery`, `disk`, `none` or `error`";
        registry.register("boot_scripts", help, self.scripts.clone());
        registry.register("boot_connections", "Open connections of the boot service", self.connections.clone());
        let help = "Connections that the boot service refused because it had too many";
        registry.register("boot_connections_refused", help, self.refused.clone());
        registry.register("boot_sent_bytes", "Bytes that the boot service has sent", self.sent_bytes.clone());
    }
}
