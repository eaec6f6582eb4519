//! Firmware that is behind the catalogue.

use std::collections::BTreeSet;

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{
        family::Family,
        gauge::{ConstGauge, Gauge},
    },
    registry::Registry,
};
use proto::site::FirmwareVersions;

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OfComponent {
    machine: &'static str,
    component: String,
}

pub(super) fn register(registry: &mut Registry, table: &FirmwareVersions) {
    let (outdated, mut stopped) = (Family::<OfComponent, Gauge>::default(), BTreeSet::new());
    for row in &table.versions {
        let machine = if row.model.split(' ').next() == Some("dpu") { "dpu" } else { "host" };
        let component = row.component.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_");
        let hosts = if row.state == "current" { 0 } else { row.hosts };
        outdated.get_or_create_owned(&OfComponent { machine, component }).inc_by(hosts.into());
        stopped.extend((row.state == "stopped").then_some((&row.model, &row.component)));
    }
    registry.register("firmware_outdated_hosts", "Hosts in which a component is behind the catalogue", outdated);
    let help = "Hosts whose firmware has not been compared with the catalogue";
    registry.register("firmware_unread_hosts", help, ConstGauge::new(i64::from(table.unread)));
    let stopped = ConstGauge::new(i64::try_from(stopped.len()).unwrap_or(i64::MAX));
    registry.register("firmware_updates_stopped", "Automatic updates that a failure has stopped", stopped);
}
