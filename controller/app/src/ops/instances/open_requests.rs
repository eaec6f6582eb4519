//! Decides which open requests for power a stop or a release ends.

use fleet::{HostRecord, Instance, RequestKind};
use store::{StoreError, Tx};

use crate::power::{Order, Owner};

/// Ends an open restart, which would power the host on again. Returns whether there was one.
pub(in crate::ops) async fn end_for_stop(tx: &mut Tx, instance: &Instance) -> Result<bool, StoreError> {
    tx.remove_request(&instance.host, RequestKind::InstanceReboot).await
}

/// Ends the tenant's stop, and its open request for power, which would outlast the instance or get in the way of its release.
pub(in crate::ops) async fn end_for_release(tx: &mut Tx, record: &HostRecord) -> Result<(), StoreError> {
    if Order::of(record).is_some_and(|order| order.owner == Owner::Tenant) {
        tx.remove_request(&record.host.id, RequestKind::Maintenance).await?;
    }
    if Owner::Tenant.wants_off(record) {
        tx.remove_finding(&record.host.id, Owner::Tenant.finding().id()).await?;
    }
    Ok(())
}
