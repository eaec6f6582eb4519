//! What hosts' cycles take, from their release or first set-up to a tenant.

use std::sync::atomic::AtomicU64;

use app::ReconcileCounters;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{
        counter::{ConstCounter, Counter},
        family::Family,
    },
    registry::Registry,
};

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct InPhase {
    phase: &'static str,
}

pub(super) fn register(registry: &mut Registry, counters: &ReconcileCounters) {
    let mut figures = counters.cycles();
    figures.phases.entry("release").or_default();
    let (restarts, seconds) = (Family::<_, Counter>::default(), Family::<_, Counter<f64, AtomicU64>>::default());
    for (phase, (count, time)) in figures.phases {
        restarts.get_or_create_owned(&InPhase { phase }).inc_by(count);
        seconds.get_or_create_owned(&InPhase { phase }).inc_by(time);
    }
    registry.register("host_cycles", "Hosts that were given to a tenant", ConstCounter::new(figures.ended));
    let help = "Restarts of hosts from their release or first set-up to a tenant's system, by phase";
    registry.register("host_cycle_restarts", help, restarts);
    registry.register("host_cycle_seconds", "Time that hosts have spent on that way, by phase", seconds);
}
