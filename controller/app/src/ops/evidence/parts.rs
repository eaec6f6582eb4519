//! Notes the parts that a host has lost, and lets an operator accept a loss or a replacement.

use fleet::{
    HostRecord,
    hardware::{KnownFaults, KnownParts, MissingParts},
    infiniband::HostPorts,
};
use proto::site;
use store::Tx;
use types::Timestamp;

use crate::{
    facts,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::OpError,
        infiniband::{Word, accept_ports, shared_serials},
        names::stored_host,
    },
};

impl Operations {
    /// Takes in a host's replaced InfiniBand adapters and new cables. Lost parts are accepted only on request, so that
    /// the end of one repair does not hide another fault.
    pub async fn accept_parts(
        &self,
        caller: &Caller,
        request: &site::AcceptPartsRequest,
    ) -> Result<site::AcceptedParts, OpError> {
        caller.require(Permission::Operate)?;
        let word = Word::parse(request)?;
        let mut tx = self.begin(caller).await?;
        let host = stored_host(&mut tx, &request.host).await?;
        let record = tx.host_record(&host.id).await?;
        let mut accepted = accept_ports(&mut tx, &record, &word).await?;
        let answers_mix_up = !accepted.is_empty() && HostPorts::of(&record).mix_up().is_some();

        let record = tx.host_record(&host.id).await?;
        let mut missing = facts::missing_parts(&record);
        missing.extend(KnownFaults::of(&record).take_missing());
        if request.missing && !missing.is_empty() {
            forget_missing(&mut tx, &record).await?;
            accepted.extend(missing.drain(..).map(|part| format!("{part} is no longer expected")));
        }
        if accepted.is_empty() {
            tx.confirm().await?;
        } else {
            tx.describe(format!("accepted the parts of {}: {}", host.name, accepted.join("; ")));
            tx.commit().await?;
        }
        if answers_mix_up {
            accepted.extend(shared_serials(&record, &self.store.cached().await?.all()));
        }
        Ok(site::AcceptedParts { accepted, missing })
    }
}

/// Changes what a host is known to lack, and stores that if it differs.
pub(super) async fn change_missing(
    tx: &mut Tx,
    record: &HostRecord,
    change: impl FnOnce(&mut MissingParts),
) -> Result<(), OpError> {
    let before = MissingParts::FINDING.read_or_default(record)?;
    let mut after = before.clone();
    change(&mut after);
    if after == before {
        return Ok(());
    }
    if after == MissingParts::default() {
        tx.remove_finding(&record.host.id, MissingParts::FINDING.id()).await?;
    } else {
        tx.put_finding(&record.host.id, &MissingParts::FINDING.finding(&after, Timestamp::now())).await?;
    }
    Ok(())
}

/// No longer expects what the host's inventory or its BMC lacks.
async fn forget_missing(tx: &mut Tx, record: &HostRecord) -> Result<(), OpError> {
    let id = &record.host.id;
    let now = Timestamp::now();
    if let Some(missing) = MissingParts::FINDING.read(record)? {
        let small_disks = missing.value.small_disks();
        if !small_disks.is_empty()
            && let Some(mut hardware) = tx.hardware(id).await?
        {
            small_disks.iter().for_each(|disk| hardware.disks.accept_size(disk));
            tx.put_hardware(id, &hardware, now).await?;
        }
        tx.remove_finding(id, MissingParts::FINDING.id()).await?;
    }
    let mut ports = HostPorts::FINDING.read_or_default(record)?;
    if !ports.missing.is_empty() {
        ports.missing.clear();
        tx.put_finding(id, &ports.finding(now)).await?;
    }
    let mut faults = KnownFaults::FINDING.read_or_default(record)?;
    let labels = faults.take_missing();
    if !labels.is_empty() {
        tx.put_finding(id, &KnownFaults::FINDING.finding(&faults, now)).await?;
    }
    forget_parts_of_bmc(tx, record, &labels).await
}

/// No longer expects the host's BMC to show the parts with these labels.
pub(super) async fn forget_parts_of_bmc(tx: &mut Tx, record: &HostRecord, labels: &[String]) -> Result<(), OpError> {
    let before = KnownParts::FINDING.read_or_default(record)?;
    let mut after = before.clone();
    for label in labels {
        after.forget(label);
    }
    if after != before {
        tx.put_finding(&record.host.id, &KnownParts::FINDING.finding(&after, Timestamp::now())).await?;
    }
    Ok(())
}
