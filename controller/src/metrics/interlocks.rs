//! The metrics of interlocks.

use app::Interlock;
use fleet::SiteStats;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{family::Family, gauge::Gauge},
    registry::Registry,
};
use store::Store;

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OfInterlock {
    interlock: &'static str,
}

pub(super) fn register(registry: &mut Registry, store: &Store, stats: &SiteStats) {
    let held = Family::<OfInterlock, Gauge>::default();
    for interlock in Interlock::all().map(Interlock::name) {
        let hosts = stats.held_by_interlock.get(interlock).copied().unwrap_or_default();
        held.get_or_create(&OfInterlock { interlock }).set(hosts.cast_signed());
    }
    registry.register("hosts_held", "Hosts that an interlock holds, by interlock", held);
    let stopped: Gauge = Gauge::default();
    stopped.set(store.interruptions().stopped_at.is_some().into());
    let help = "1 from when the rules exceed their budget of interruptions until `sitectl interlock resume`";
    registry.register("interruptions_stopped", help, stopped);
}
