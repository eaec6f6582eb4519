//! The metrics of drivers, which they call tasks.

use app::drivers::DriverBoard;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OfTask {
    task: &'static str,
}

pub(super) fn register(registry: &mut Registry, board: &DriverBoard) {
    let [last_run, overdue] = [(); 2].map(|()| Family::<OfTask, Gauge>::default());
    let failures = Family::<OfTask, Counter>::default();
    for (task, status) in board.all() {
        let (label, run) = (OfTask { task }, status.last_run_at.unwrap_or(status.started_at));
        last_run.get_or_create(&label).set(run.since_epoch().as_secs().cast_signed());
        overdue.get_or_create(&label).set(status.overdue.as_secs().cast_signed());
        failures.get_or_create(&label).inc_by(status.failures);
    }
    let help = "When a driver started or last did its work, in seconds since 1970";
    registry.register("task_last_run_timestamp_seconds", help, last_run);
    registry.register("task_overdue_seconds", "For how long a driver's pass has been due without succeeding", overdue);
    registry.register("task_failures", "Passes of a driver that failed, panicked or were cut off", failures);
}
