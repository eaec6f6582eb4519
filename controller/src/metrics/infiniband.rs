//! The InfiniBand fabric.

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{
        family::Family,
        gauge::{ConstGauge, Gauge},
    },
    registry::Registry,
};
use proto::site::Fabric;

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct InState {
    state: String,
}

pub(super) fn register(registry: &mut Registry, fabric: Fabric) {
    let ports = Family::<InState, Gauge>::default();
    for (state, count) in fabric.port_counts {
        ports.get_or_create_owned(&InState { state }).set(count.into());
    }
    registry.register("infiniband_ports", "Hosts' InfiniBand ports by their state", ports);
    let help = "1 while the InfiniBand fabric cannot be read or changed";
    registry.register("infiniband_fault", help, ConstGauge::new(i64::from(!fabric.fault.is_empty())));
    let help = "1 while the InfiniBand fabric does not keep tenants apart";
    registry.register("infiniband_open", help, ConstGauge::new(i64::from(!fabric.openings.is_empty())));
}
