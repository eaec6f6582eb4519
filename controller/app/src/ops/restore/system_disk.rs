//! Forgets where an instance's system is, if the instance has changed since the backup.
//!
//! A tenant may have reinstalled onto another disk, and put its data on the former one. The backup's choice of a disk would
//! then make the next installation overwrite that data.

use fleet::{HostRecord, Instance};
use proto::forge::instance_operating_system_config::Variant;
use store::{StoreError, Tx};
use types::Timestamp;

/// Makes the next installation name its disk, and returns true if the instance has an image. The caller stores `instance`.
pub(super) async fn forget_system_disk(
    tx: &mut Tx,
    record: &HostRecord,
    instance: &mut Instance,
    now: Timestamp,
) -> Result<bool, StoreError> {
    // The resume holds an installation that the backup has as unfinished, and an operator decides about it.
    if record.has_no_system_yet() || record.installation().is_some_and(|installation| installation.is_unfinished()) {
        return Ok(false);
    }
    tx.remove_finding(&instance.host, fleet::FindingId::SYSTEM_DISK).await?;
    tx.put_finding(&instance.host, &fleet::SYSTEM_DISK_LOST.finding(&true, now)).await?;
    let Some(os) = &mut instance.config.os else { return Ok(false) };
    let Some(Variant::Image(image)) = &mut os.variant else { return Ok(false) };
    image.disk.clear();
    os.run_provisioning_instructions_on_every_boot = false;
    Ok(true)
}
