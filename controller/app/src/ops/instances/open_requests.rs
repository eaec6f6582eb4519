//! Decides which open requests for power a stop or a release ends.

use fleet::{HostRecord, Instance, Request, RequestKind};
use store::{StoreError, Tx};

use crate::findings::OPERATOR_STOP;

/// Returns the host's maintenance request if it is approved and not older than the instance.
pub(in crate::ops) fn pending_maintenance<'a>(record: &'a HostRecord, instance: &Instance) -> Option<&'a Request> {
    record
        .request(RequestKind::Maintenance)
        .filter(|request| request.is_approved() && request.at >= instance.created_at)
}

/// Ends an open restart, which would power the host on again. Returns whether there was one.
pub(in crate::ops) async fn end_for_stop(tx: &mut Tx, instance: &Instance) -> Result<bool, StoreError> {
    tx.remove_request(&instance.host, RequestKind::InstanceReboot).await
}

/// Ends the tenant's own open stop. The rules put a release first, so that request would outlast the instance, and turn
/// the host off once it is free. An open start may stay, because a free host is on.
pub(super) async fn end_for_release(tx: &mut Tx, record: &HostRecord, instance: &Instance) -> Result<(), StoreError> {
    let operation = pending_maintenance(record, instance).and_then(|request| request.argument("operation"));
    let is_by_operator = OPERATOR_STOP.of(record).is_some_and(|stop| stop.value == instance.id);
    if operation == Some("power_off") && !is_by_operator {
        tx.remove_request(&instance.host, RequestKind::Maintenance).await?;
    }
    Ok(())
}
