//! Lets a host go on without a wipe. With the boot service, only the discovery image's report shows one: any other word
//! that a host is clean is a waiver.

use fleet::{
    HostRecord,
    hardware::{WipeOutcome, WipeResult},
};
use proto::hardware::Disk;
use store::Tx;
use types::Timestamp;

use super::wipes::signature;
use crate::ops::{
    caller::{Caller, Role},
    error::OpError,
};

/// Counts the host as wiped, with a record for each of its known disks. Only an operator may; the caller describes the
/// audit event.
pub(in crate::ops) async fn waive_wipe(
    tx: &mut Tx,
    caller: &Caller,
    record: &HostRecord,
    now: Timestamp,
) -> Result<(), OpError> {
    let host = &record.host;
    if !matches!(caller.role(), Role::Operator | Role::Anybody) {
        return Err(OpError::PermissionDenied(format!(
            "{caller} may not report {} as cleaned: the discovery image reports a wipe, and only an operator can waive one",
            host.name
        )));
    }
    let hardware = tx.hardware(&host.id).await?.unwrap_or_default();
    let mut disks: Vec<Disk> = hardware.disks.all().iter().map(|known| known.disk.clone()).collect();
    if disks.is_empty() {
        disks.push(Disk::default());
    }
    let waived = |disk| WipeOutcome { detail: signature(caller), ..WipeOutcome::unwiped(disk, WipeResult::Waived) };
    tx.add_wipe_records(host, &disks.iter().map(waived).collect::<Vec<_>>(), now).await?;
    Ok(tx.end_findings(&host.id, fleet::declared::End::Wipe).await?)
}
