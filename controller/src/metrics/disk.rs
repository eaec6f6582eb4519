//! The metrics of the database's size, its disk and its backups. What is not known has no series.

use app::retention::GrowthWatch;
use prometheus_client::{metrics::gauge::ConstGauge, registry::Registry};
use store::Store;

pub(super) fn register(registry: &mut Registry, store: &Store, growth: &GrowthWatch) {
    let mut gauge =
        |name: &str, help: &str, value: u64| registry.register(name, help, ConstGauge::new(value.cast_signed()));
    if let Some(growth) = growth.last() {
        gauge("database_size_bytes", "Size of the database, measured every hour", growth.database_bytes);
        gauge("retention_set", "1 if the site has chosen how long it keeps records", growth.has_retention.into());
    }
    if let Some(age) = store.backup_age() {
        gauge("backup_age_seconds", "Age of the last good backup, also of one made by hand", age.as_secs());
    }
    let disk = store.disk();
    if let Some(free) = disk.free_bytes() {
        gauge("disk_free_bytes", "Free space on the disk of an SQLite database", free);
        gauge("disk_reserved_bytes", "Room on it that is kept for quarantines and releases", disk.reserved_bytes());
        gauge("disk_low", "1 while tenants' changes are refused for lack of space", disk.is_low().into());
    }
}
