//! Which order a discovery image has, and which its result is for.

use fleet::{HostRecord, WorkOrder};
use proto::{MachineId, common};
use rules::ScoutTask;
use types::Timestamp;

use crate::{
    act,
    ops::error::{OpError, invalid},
};

/// The image as the holder of a lease.
pub(in crate::ops) const IMAGE: &str = "the discovery image";

/// The machine's order as it is once its image has it; `None` if there is none, or somebody else has it. The image
/// cannot extend a lease, so it gets one until the deadline.
pub(in crate::ops) fn leased(record: &HostRecord, machine: &MachineId) -> Option<(WorkOrder, ScoutTask)> {
    let (order, task) = act::image_order(record, machine)?;
    let lease = act::lease(order, IMAGE, order.limit, Timestamp::now()).ok()?;
    Some((WorkOrder { lease: Some(lease), ..order.clone() }, task))
}

/// The machine's open order, if its image was the last to take it.
pub(in crate::ops) fn taken<'a>(record: &'a HostRecord, machine: &MachineId) -> Option<(&'a WorkOrder, ScoutTask)> {
    act::image_order(record, machine)
        .filter(|(order, _)| order.lease.as_ref().is_some_and(|lease| lease.holder == IMAGE))
}

/// The order that a host's result is for. Refuses DPUs, and results that nobody waits for, e.g. late ones.
pub(super) fn taken_by_host<'a>(
    record: &'a HostRecord,
    machine: &MachineId,
    task: ScoutTask,
) -> Result<&'a WorkOrder, OpError> {
    if *machine != record.host.id {
        return Err(invalid("machine_id", format_args!("`{machine}` is a DPU, not a host")));
    }
    taken(record, machine).filter(|(_, taken)| *taken == task).map(|(order, _)| order).ok_or_else(|| {
        let (name, life) = (&record.host.name, &record.life);
        OpError::FailedPrecondition(format!(
            "{name} was not told to {} since it is in {} ({}), or that order has ended: ask for the next task",
            task.name(),
            life.state,
            life.version
        ))
    })
}

/// A validation is known by its order.
#[must_use]
pub fn validation_id(order: &WorkOrder) -> common::MachineValidationId {
    common::MachineValidationId { value: order.id.to_string() }
}
