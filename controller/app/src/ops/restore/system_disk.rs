//! Forgets where an instance's system is, if the instance may have changed since the backup.
//!
//! A tenant may have reinstalled onto another disk, and put its data on the former one. The backup's choice of a disk would
//! then make the next installation overwrite that data.

use fleet::HostRecord;
use proto::forge::instance_operating_system_config::Variant;
use store::{StoreError, Tx};
use types::Timestamp;

use crate::network::OPERATOR;

/// Makes the next installation of the host's instance name its disk.
pub(in crate::ops) async fn forget_system_disk(
    tx: &mut Tx,
    record: &HostRecord,
    now: Timestamp,
) -> Result<(), StoreError> {
    let is_lost_already = fleet::SYSTEM_DISK_LOST.is_set(record) && record.system_disk().is_none();
    // The resume holds an installation that the backup has as unfinished, and an operator decides about it.
    let is_unfinished =
        record.has_no_system_yet() || record.installation().is_some_and(|installation| installation.is_unfinished());
    if is_lost_already || is_unfinished {
        return Ok(());
    }
    let Some(mut instance) = tx.instance_on(&record.host.id).await? else { return Ok(()) };
    tx.remove_finding(&instance.host, fleet::FindingId::SYSTEM_DISK).await?;
    tx.put_finding(&instance.host, &fleet::SYSTEM_DISK_LOST.finding(&true, now)).await?;
    let Some(os) = &mut instance.config.os else { return Ok(()) };
    let Some(Variant::Image(image)) = &mut os.variant else { return Ok(()) };
    image.disk.clear();
    os.run_provisioning_instructions_on_every_boot = false;
    // The DPU then runs a version that the backup lacks, so a second restore of that backup forgets the disk again.
    let read = instance.config_version;
    instance.config_version = read.next(now.micros());
    tx.store_instance(&instance, read, instance.desired_instance_version).await?;
    let cause =
        "the site was restored, and the system may have moved since: the next installation has to name its disk";
    tx.note_instance(&instance, cause, OPERATOR, now).await?;
    Ok(())
}
