//! Replaces or takes back a network update that is under way, so that a DPU that refuses it holds nobody up for good.
//!
//! The replacement becomes the desired network at once, with new versions. The rules go on waiting for every DPU, now
//! for these versions, and only then release the addresses that it does not use.

use fleet::{
    HostRecord, Instance, InstanceInterface, PortFunction, UpdateStage,
    network::{generated_links, unconfirmed_network},
};
use proto::MachineId;
use rules::{Purpose, RuleSet};
use store::{StoreError, Tx};
use types::Timestamp;

use crate::{
    act::{PREPARE_SEGMENTS, REMOVE_SEGMENTS, withdraw_work},
    ops::error::OpError,
};

/// Most interfaces that an instance may keep addresses for, before a replacement can only reuse them.
const MAX_KEPT: usize = 256;

/// Refuses to replace the update of an instance by these interfaces.
pub(super) fn check_replacement(
    record: &HostRecord,
    rules: &RuleSet,
    instance: &Instance,
    interfaces: &[InstanceInterface],
    has_segment_service: bool,
) -> Result<(), OpError> {
    let refuse = |why: &str| {
        Err(OpError::FailedPrecondition(format!("a network update of instance {} is under way, {why}", instance.id)))
    };
    let kept = instance.interfaces_by_age();
    if kept.len() > MAX_KEPT && !interfaces.iter().all(|one| kept.contains(one)) {
        return refuse("and was replaced too often: ask for interfaces that it had before");
    }
    if !has_segment_service {
        return Ok(());
    }
    // The service prepares segments before an update is promoted, and removes the former ones once it is confirmed.
    let is_promoted = instance.network_update.as_ref().is_some_and(|update| update.stage == UpdateStage::Promoted);
    let is_ending = unconfirmed_network(record).is_none() || has_begun_removal(record);
    let are_all_prepared = is_promoted && !is_ending && !awaits_preparation(record, rules);
    let prepared = if are_all_prepared { &kept } else { &instance.interfaces };
    if generated_links(interfaces).any(|link| generated_links(prepared).all(|known| known != link)) {
        return refuse("and these interfaces need new segments: take it back, or wait for its end");
    }
    Ok(())
}

/// Whether the service was asked to remove the segments that the update has left.
fn has_begun_removal(record: &HostRecord) -> bool {
    record.actions.iter().any(|line| line.name == REMOVE_SEGMENTS && line.state_version == record.life.version)
}

/// Whether the segments of an update that was replaced early may never have been prepared.
fn awaits_preparation(record: &HostRecord, rules: &RuleSet) -> bool {
    let state = &record.life.state;
    rules.is_for(Purpose::InUse, state)
        || rules.is_for(Purpose::SegmentWait, state)
        || record.work.iter().any(|order| order.line.name == PREPARE_SEGMENTS)
}

/// Gives a host's network its next version, after its update was replaced. A DPU that loses its last interface has no
/// other version to acknowledge. Segments have to be removed again: there may be more that the update leaves.
pub(super) async fn renew_host_network(tx: &mut Tx, host: &MachineId, now: Timestamp) -> Result<(), StoreError> {
    let record = tx.host_record(host).await?;
    withdraw_work(tx, &record, REMOVE_SEGMENTS, "the network update was replaced", now).await?;
    let host = record.host;
    let version = host.desired_network_version;
    let quarantine = host.quarantine.as_ref();
    tx.set_host_network(&host.id, version, host.use_admin_network, quarantine, now).await.map(drop)
}

/// Takes back the update of a released instance, unless all DPUs run it. Of a network that they have not
/// confirmed and may refuse, only the interface over which the host booted before is left: a release needs no more.
pub(super) async fn take_back_update(tx: &mut Tx, host: &MachineId, now: Timestamp) -> Result<(), StoreError> {
    let record = tx.host_record(host).await?;
    let Some(instance) = record.instance.clone() else { return Ok(()) };
    let interfaces = match &instance.network_update {
        Some(_) if unconfirmed_network(&record).is_some() => boot_interface(&record, &instance),
        Some(update) if update.stage == UpdateStage::Requested => instance.interfaces.clone(),
        _ => return Ok(()),
    };
    replace_network(tx, instance, interfaces, "its network update is taken back", now).await
}

/// Leaves a released instance only its boot interface if a DPU refuses its network. A primary DPU without an earlier
/// configuration to fall back to could otherwise never boot the discovery image.
pub(super) async fn reduce_refused_network(tx: &mut Tx, record: &HostRecord, now: Timestamp) -> Result<(), StoreError> {
    let is_refused = !record.host.use_admin_network
        && unconfirmed_network(record).is_some()
        && record.observations.values().any(|seen| seen.network_error.is_some());
    match record.instance.clone().filter(|instance| is_refused && instance.interfaces.len() > 1) {
        Some(instance) => {
            let interfaces = boot_interface(record, &instance);
            replace_network(tx, instance, interfaces, "its refused network is reduced to the boot interface", now).await
        }
        None => Ok(()),
    }
}

fn boot_interface(record: &HostRecord, instance: &Instance) -> Vec<InstanceInterface> {
    let known = if has_begun_removal(record) { instance.interfaces.clone() } else { instance.interfaces_by_age() };
    let boots = |one: &&InstanceInterface| (one.dpu_position, one.function) == (0, PortFunction::Physical);
    known.iter().find(boots).or(known.first()).into_iter().cloned().collect()
}

async fn replace_network(
    tx: &mut Tx,
    mut instance: Instance,
    interfaces: Vec<InstanceInterface>,
    cause: &str,
    now: Timestamp,
) -> Result<(), StoreError> {
    let read = instance.desired_instance_version;
    instance.replace_update(interfaces, now);
    instance.desired_instance_version = read.next(now.micros());
    tx.store_instance(&instance, instance.config_version, read).await?;
    tx.note_instance(&instance, cause, "its release", now).await?;
    renew_host_network(tx, &instance.host, now).await
}
