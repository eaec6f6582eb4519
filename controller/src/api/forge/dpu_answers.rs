//! Adds to an instance's history when its DPUs have confirmed a version, and when one of them could not apply it.

use crate::{
    network::runs_its_part,
    store::{HostRecord, Instance, Observation, StoreError, Tx, UpdateStage},
};

/// Characters of a DPU's error that are kept.
const LONGEST_ERROR: usize = 500;

/// Records what a report answers, before it is stored. `known` is the host as the caller found it in memory.
pub(super) async fn note_answer(tx: &mut Tx, known: &HostRecord, seen: &Observation) -> Result<(), StoreError> {
    fn said(seen: &Observation) -> impl PartialEq {
        (seen.observed_instance_version, seen.observed_instance_config_version, &seen.network_error)
    }
    if known.instance.is_none() || known.observations.get(&seen.dpu).is_some_and(|last| said(last) == said(seen)) {
        return Ok(());
    }
    // Another DPU's report can be in this transaction.
    let mut record = tx.host_record(&known.host.id).await?;
    record.observations.insert(seen.dpu.clone(), Box::new(seen.clone()));
    let instance = record.instance.as_ref().filter(|instance| is_sent(&record, instance));
    let (Some(instance), Some(dpu)) = (instance, record.dpu(&seen.dpu)) else { return Ok(()) };
    if instance.missing_dpus(&record.dpus).is_empty()
        && record.dpus.iter().all(|dpu| runs_its_part(&record, dpu, instance))
    {
        return tx.note_answer(instance, "confirmed", "its DPUs", seen.observed_at).await;
    }
    let Some(error) = seen.network_error.as_ref().filter(|_| !runs_its_part(&record, dpu, instance)) else {
        return Ok(());
    };
    let answer = format!("not applied: {}", error.chars().take(LONGEST_ERROR).collect::<String>());
    tx.note_answer(instance, &answer, &format!("DPU {}", dpu.name), seen.observed_at).await
}

/// Whether DPUs are told the network that the instance's config asks for.
fn is_sent(record: &HostRecord, instance: &Instance) -> bool {
    let waits = instance.network_update.as_ref().is_some_and(|update| update.stage == UpdateStage::Requested);
    !record.host.use_admin_network && !waits
}
