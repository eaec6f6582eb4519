//! An operator has a fenced DPU run the site's configuration in place of what it runs.

use fleet::{Dpu, Enforced, HeldVersions, Holding, HostRecord, InstanceInterface};
use store::Tx;
use types::Timestamp;

use super::{fencing::unfence, holdings::differs_only_by_rollouts, system_disk::forget_system_disk};
use crate::{
    interlocks::{
        Served, has_instance_ended, has_instance_left_dpus, is_quarantine_for_fenced, lost_hand_over,
        runs_other_instance,
    },
    network::{OPERATOR, dpu_name, give_dpu_addresses, rivals_of_vpc},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::OpError,
    },
};

impl Operations {
    /// Ends the fencing of a DPU that runs a version that the site never assigned: it gets the site's configuration,
    /// with a higher version number. If that would put a tenant's system on the admin network, the host is quarantined
    /// until the rules have restarted it.
    pub async fn accept_dpu(&self, caller: &Caller, dpu: &str) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let now = Timestamp::now();
        let mut tx = self.begin_even_if_paused(caller).await?;
        let dpu = tx.find_dpu(dpu).await?;
        let Some(held) = tx.held(&dpu.id).await? else {
            return Err(OpError::FailedPrecondition(format!(
                "DPU {} runs no version that the site never assigned",
                dpu.name
            )));
        };
        let record = tx.host_record(&dpu.host).await?;
        check_not_ended(&record)?;
        check_no_other_system(&record, &dpu)?;
        // The addresses of an instance that has left its DPUs may have gone to a DPU that has not reported yet.
        let has_left = has_instance_left_dpus(&record);
        if !has_left {
            check_no_rival(&mut tx, &record).await?;
        }
        // A DPU on the admin network names no instance, even if its quarantine keeps a tenant's system off that network.
        let is_cut_off = tx.with_holdings(|table| {
            table.of(&dpu.id).and_then(|holdings| holdings.enforced.as_ref()).is_some_and(Enforced::is_quarantined)
        });
        let may_hide_other_system = is_cut_off && has_instance_ended(&record) && !record.host.use_admin_network;
        if has_left || runs_other_instance(&record) || may_hide_other_system {
            let host = &record.host;
            tx.set_host_network(&host.id, host.desired_network_version, true, host.quarantine.as_ref(), now).await?;
            tx.note_tenant_system(&host.id, now).await?;
            tx.distrust_bmc_accounts(&host.id, now).await?;
        } else if record.host.use_admin_network {
            let may_have_unknown_data = self.may_have_unknown_data(&record, &dpu, &held);
            let may_serve_tenant = record.dpus.iter().any(|dpu| Served::by(&record, &dpu.id).instance.is_some())
                || (may_have_unknown_data && (is_cut_off || !has_reported_what_it_runs(&record, &dpu, &held)));
            if may_serve_tenant {
                keep_tenant_off_admin_network(&mut tx, &record, now).await?;
            }
            if may_have_unknown_data {
                tx.put_finding(&dpu.host, &fleet::CLEANING_DUE.finding(&Some(true), now)).await?;
                tx.distrust_bmc_accounts(&dpu.host, now).await?;
            }
        }
        if let Some(past) = held.observed_instance_version
            && let Some(mut instance) = tx.instance_on(&dpu.host).await?
            && past.number() >= instance.desired_instance_version.number()
        {
            let read = instance.desired_instance_version;
            instance.desired_instance_version = past.next(now.micros());
            tx.store_instance(&instance, instance.config_version, read).await?;
            let cause = format!("DPU {} was accepted", dpu.name);
            tx.note_instance(&instance, &cause, OPERATOR, now).await?;
        }
        if !differs_only_by_rollouts(&self.store, &dpu.id) {
            forget_system_disk(&mut tx, &record, now).await?;
        }
        self.renumber(&mut tx, &record, &dpu, now).await?;
        unfence(&mut tx, &self.store, &dpu, &held, now).await?;
        let besides = match (record.is_quarantined(), tx.host_record(&dpu.host).await?.is_quarantined()) {
            (false, true) => ", which has quarantined the host",
            (true, false) => ", which has ended the host's quarantine",
            _ => "",
        };
        tx.describe(format!("made DPU {} run the site's configuration{besides}", dpu.name));
        tx.commit().await?;
        tracing::warn!(dpu = %dpu.name, "an operator replaces what a fenced DPU runs with this site's configuration");
        Ok(())
    }

    /// True if a host that the database has on the admin network may have had a tenant of whom it does not know.
    pub(super) fn may_have_unknown_data(&self, record: &HostRecord, dpu: &Dpu, held: &HeldVersions) -> bool {
        let seen = record.observations.get(&dpu.id);
        // Unknown DPUs with tenants show a lost database. Its hosts may be released and not wiped, or their reports late.
        let is_taken_over = seen.is_none_or(|seen| seen.instance.is_none())
            && self.store.unknown_tenant_at().is_none()
            && !record.is_quarantined()
            && self.store.paused_since().is_none()
            && held.observed_network_version.is_some_and(|runs| runs.micros() < record.host.added_at.micros());
        let is_report_fresh = record.report_after(&dpu.id, self.store.reports_are_fresh_after()).is_some();
        let is_unchanged = is_report_fresh && differs_only_by_rollouts(&self.store, &dpu.id);
        // A backup can have an instance from before its hand-over. What is on the disks is then that tenant's own.
        !is_taken_over && !is_unchanged && !lost_hand_over::serves_own_instance(record)
    }

    /// Gives a DPU its addresses and its AS number anew, if it has reported others than the database has. Those can be from
    /// before the site knew of a loss, so another DPU may use them.
    pub(in crate::ops) async fn renumber(
        &self,
        tx: &mut Tx,
        record: &HostRecord,
        dpu: &Dpu,
        now: Timestamp,
    ) -> Result<(), OpError> {
        let Some(loopback) = record.numbers_of(&dpu.id).loopback else { return Ok(()) };
        let has_other_numbers = tx.with_holdings(|table| {
            let Some(holdings) = table.of(&dpu.id) else { return false };
            // Only an agent that names its AS number names its loopback address, too.
            let has_named_them = holdings.own.iter().any(|holding| matches!(holding, Holding::Asn(_)));
            has_named_them && !holdings.own.contains(&Holding::Address(loopback))
        });
        if !has_other_numbers {
            return Ok(());
        }
        tx.release_addresses(dpu.id.as_str()).await?;
        tx.release_numbers(dpu.id.as_str()).await?;
        // A paused site gives them when it resumes.
        if self.store.paused_since().is_none() {
            give_dpu_addresses(tx, &self.config_of(record)?.network, std::slice::from_ref(&dpu.id), now).await?;
        }
        Ok(())
    }
}

/// True if a DPU's last report is of the version for which it is fenced. A poll can fence it before that report, and an
/// agent that cannot verify its DPU names neither a version nor an instance.
fn has_reported_what_it_runs(record: &HostRecord, dpu: &Dpu, held: &HeldVersions) -> bool {
    record.observations.get(&dpu.id).is_some_and(|seen| seen.observed_network_version == held.observed_network_version)
}

/// Refuses to bring back an instance that has ended since the backup.
fn check_not_ended(record: &HostRecord) -> Result<(), OpError> {
    let Some(own) = &record.instance else { return Ok(()) };
    if own.deletion_requested_at.is_some() || !has_instance_ended(record) {
        return Ok(());
    }
    Err(OpError::FailedPrecondition(format!(
        "instance {} of {} has ended since the backup, and others may have used the disks of {}: run \
         `sitectl instance delete {}` first",
        own.id_and_name(),
        own.tenant,
        record.host.name,
        own.id
    )))
}

/// Refuses to put the system of a lost instance on the network of the instance that the backup has on its host.
fn check_no_other_system(record: &HostRecord, dpu: &Dpu) -> Result<(), OpError> {
    let Some(own) = record.instance.as_ref().filter(|_| runs_other_instance(record)) else { return Ok(()) };
    if own.deletion_requested_at.is_some() && is_quarantine_for_fenced(record) {
        return Ok(());
    }
    let served = Served::by(record, &dpu.id).instance.filter(|served| *served != own.id);
    let other = served.map_or("a later instance".to_owned(), |served| format!("instance {served}"));
    Err(OpError::FailedPrecondition(format!(
        "DPU {} serves {other}, and would put its system on the network of instance {}, which has ended: \
         release that and quarantine the host first",
        dpu.name, own.id
    )))
}

/// Refuses to bring back an instance whose addresses or VNIs have gone to another host since the backup.
async fn check_no_rival(tx: &mut Tx, record: &HostRecord) -> Result<(), OpError> {
    let Some(instance) = &record.instance else { return Ok(()) };
    if is_quarantine_for_fenced(record) {
        return Ok(());
    }
    for address in fleet::network::public_addresses(record) {
        let held = Holding::Address(address.into());
        let rival = tx.with_holdings(|table| {
            table.foreign_holders(held, &instance.tenant).find(|rival| record.dpu(rival).is_none()).cloned()
        });
        if let Some(rival) = rival {
            return Err(OpError::FailedPrecondition(format!(
                "instance {} would get the public address {address}, which DPU {} routes for another tenant: detach and \
                 delete the address first, and that tenant gets it back",
                instance.id,
                dpu_name(tx, &rival).await?
            )));
        }
    }
    let mut rivals = Vec::new();
    let vpc_ids = Vec::from_iter(instance.interfaces.iter().map(|interface| interface.vpc));
    for vpc in tx.vpcs_by_id(&vpc_ids).await? {
        rivals.extend(rivals_of_vpc(tx, &vpc).await?);
    }
    tx.with_holdings(|table| {
        let loopbacks = instance.interfaces.iter().filter_map(|interface| interface.vrf_loopback);
        for address in instance.interfaces.iter().flat_map(InstanceInterface::addresses).chain(loopbacks) {
            rivals.extend(table.holders(Holding::Address(address)).cloned());
        }
    });
    let Some(rival) = rivals.into_iter().find(|rival| record.dpu(rival).is_none()) else { return Ok(()) };
    let rival = dpu_name(tx, &rival).await?;
    Err(OpError::FailedPrecondition(format!(
        "instance {} would get an address or a VNI that DPU {rival} still uses: quarantine {}, and accept again. If \
         {rival} has no instance to adopt, you can instead accept that DPU first and wait for its report",
        instance.id, record.host.name
    )))
}

/// The database has the host on the admin network. If its DPUs serve the database's own instance, that keeps its network.
/// Any other tenant's system is quarantined.
async fn keep_tenant_off_admin_network(tx: &mut Tx, record: &HostRecord, now: Timestamp) -> Result<(), OpError> {
    let host = &record.host;
    if lost_hand_over::is_shown_by_dpus(record) {
        tx.set_host_network(&host.id, host.desired_network_version, false, host.quarantine.as_ref(), now).await?;
        tx.put_finding(&host.id, &lost_hand_over::finding(record, now)).await?;
        return Ok(());
    }
    tx.note_tenant_system(&host.id, now).await?;
    Ok(())
}
