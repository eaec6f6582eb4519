//! Brings a host from where the backup has it to where its tenant uses it, without any action on the machine.

use fleet::{FindingId, HostRecord, Instance, Outcome, OutcomeKind, RequestKind, Transition, declared::End};
use store::{RELEASED, Tx};
use types::Timestamp;

use super::{
    adoption::{Adoption, refusal},
    reported::ReportedInstance,
};
use crate::{
    interlocks::{FENCED_QUARANTINE, Tenancy, is_quarantine_for_fenced},
    network::OPERATOR,
    ops::{context::Operations, error::OpError, instances::open_requests::end_for_release, restore::fencing::unfence},
    status::lasting_counters::lasting_counters,
};

/// These findings say what the controller has asked of a machine, or is to do to it. The rules would act on the backup's.
const ORDERS: [FindingId; 16] = [
    FindingId::RESTART,
    FindingId::LOGGED_BEFORE,
    FindingId::BMC_RESET,
    FindingId::RELOCK,
    FindingId::COMPONENT_RESET,
    FindingId::INSTALL_TASK,
    FindingId::FACTORY_RESET,
    FindingId::FIRMWARE_STEP,
    FindingId::FIRMWARE_TASK,
    FindingId::FIRMWARE_RESTART,
    FindingId::RETIREMENT,
    FindingId::PASS,
    FindingId::OFF_BY_OPERATOR,
    FindingId::OFF_BY_TENANT,
    FindingId::of(rules::Bmc::last_power_request),
    FindingId::of(rules::Bmc::power),
];

/// Removes the instance that the backup has on the host, and returns a sentence about that. The host was wiped before it
/// got the later one.
pub(super) async fn end_former_instance(
    tx: &mut Tx,
    record: &HostRecord,
    later: &ReportedInstance,
    now: Timestamp,
) -> Result<Option<String>, OpError> {
    let Some(former) = &record.instance else { return Ok(None) };
    if former.deletion_requested_at.is_none() {
        // Its bill ends when the next one's begins, at the latest.
        let ended = Instance { deletion_requested_at: Some(later.created_at.max(former.created_at)), ..former.clone() };
        tx.store_instance(&ended, former.config_version, former.desired_instance_version).await?;
    }
    // Its tenant can have asked for these since the restore. They would hit the later tenant's system.
    end_for_release(tx, record).await?;
    for kind in [RequestKind::InstanceReboot, RequestKind::CustomIpxe] {
        tx.remove_request(&former.host, kind).await?;
    }
    tx.note_instance(former, RELEASED, OPERATOR, now).await?;
    tx.release_instance(former.id).await?;
    tx.tell_tenant(&former.tenant, format!("instance {} had ended, and is removed again", former.id_and_name()));
    Ok(Some(format!(
        "removes instance {} of {}, which has ended since the backup. Its usage record counts until this one began",
        former.id_and_name(),
        former.tenant
    )))
}

impl Adoption<'_> {
    /// The host has been free, clean and on since the backup, or it would not have got its tenant.
    pub(super) async fn forget_what_the_backup_had_under_way(&mut self) -> Result<(), OpError> {
        let host = &self.reported.host;
        let record = self.tx.host_record(host).await?;
        let known_from = self.reported.created_at.max(self.ops.store.last_restored_at().unwrap_or_default());
        for request in &record.requests {
            if request.at < known_from {
                self.tx.remove_request(host, request.kind).await?;
            } else if record.due_updates().any(|update| update.kind == request.kind) {
                self.tx.put_request(host, &request.without_approval()).await?;
            }
        }
        for machine in record.machines() {
            for id in ORDERS {
                if record.finding(machine, id).is_some_and(|finding| finding.at < known_from) {
                    self.tx.remove_finding(machine, id).await?;
                }
            }
            if record.pending_installation(machine).is_some() {
                self.tx.remove_finding(machine, FindingId::DPU_INSTALLATION).await?;
            }
        }
        self.tx.remove_finding(host, fleet::NEVER_OFFERED.id()).await?;
        self.tx.end_findings(host, End::Instance).await?;
        Ok(self.tx.end_findings(host, End::Wipe).await?)
    }

    /// Puts the host on its tenant's network, and into the state for `in_use`. Were that left to the reconciler, the
    /// InfiniBand driver could see the backup's state first, and take the host out of its partitions.
    pub(super) async fn put_in_use(&mut self) -> Result<(), OpError> {
        let host = &self.reported.host;
        let record = self.tx.host_record(host).await?;
        let rules = self.ops.queries.rules().of(&record);
        let tenancy = Tenancy::after_lost_hand_over(&record, &rules)
            .ok_or_else(|| refusal("the rules have no state for the purpose `in_use`"))?;
        // A quarantine that only the backup has is over, but one from after the restore is yet to come.
        let is_wanted = is_quarantine_for_fenced(&record);
        let quarantine = if is_wanted { &record.host.quarantine } else { &self.reported.quarantine };
        if quarantine.is_some() {
            self.steps.push("keeps the host in quarantine".to_owned());
        } else if record.host.quarantine.is_some() {
            self.steps.push("ends the quarantine that only the backup has".to_owned());
        }
        let version = record.host.desired_network_version;
        self.tx.set_host_network(host, version, false, quarantine.as_ref(), self.now).await?;
        self.tx.remove_finding(host, FENCED_QUARANTINE.id()).await?;
        self.tx.note_tenant_system(host, self.now).await?;
        self.tx.put_finding(host, &tenancy.finding(self.now)).await?;
        // No machine knows since when the instance has worked. Without a time, its usage record would say that it never has.
        self.tx.put_finding(host, &fleet::WAS_READY.finding(&true, self.now)).await?;
        let reason = "an operator has adopted the instance that it runs".to_owned();
        let transition = Transition {
            to: tenancy.state,
            counters: lasting_counters(&record.life, &rules),
            outcome: Outcome { kind: OutcomeKind::Go, reason, at: self.now, ..Outcome::default() },
            pack_hash: rules.hash().to_owned(),
            ..Transition::default()
        };
        self.tx.commit_transition(host, record.life.version, &transition, self.now).await?;
        Ok(())
    }
}

impl Operations {
    /// Lets all fenced DPUs of a host have their configurations again. This also changes what the store has in memory, so
    /// only the commit may follow.
    pub(super) async fn unfence_host(&self, tx: &mut Tx, record: &HostRecord, now: Timestamp) -> Result<(), OpError> {
        for dpu in record.dpus.iter() {
            if let Some(held) = record.numbers_of(&dpu.id).held {
                self.renumber(tx, record, dpu, now).await?;
                unfence(tx, &self.store, dpu, &held, now).await?;
            }
        }
        Ok(())
    }
}
