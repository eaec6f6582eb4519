//! Operators' decisions about DPUs, and the interfaces of hosts behind them.

use std::net::IpAddr;

use fleet::{Dpu, Finding, FindingId, HELD_SOURCE, HostRecord};
use proto::forge;
use types::Timestamp;

use crate::{
    interlocks::tenant_system,
    network::OPERATOR,
    ops::{
        caller::{Caller, Permission, Role},
        context::Operations,
        error::OpError,
        restore::fencing::is_quarantine_for_fenced,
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
        let served = record.observations.get(&dpu.id).and_then(|seen| seen.instance);
        if let Some((served, own)) = served.zip(record.instance.as_ref()).filter(|(served, own)| *served != own.id)
            && !record.host.use_admin_network
            && !(own.deletion_requested_at.is_some() && is_quarantine_for_fenced(&record))
        {
            return Err(OpError::FailedPrecondition(format!(
                "DPU {} serves instance {served}, and would put its system on the network of instance {}, which has \
                 ended: release that and quarantine the host first",
                dpu.name, own.id
            )));
        }
        let serves_tenant = record.observations.values().any(|seen| seen.instance.is_some());
        if serves_tenant && record.host.use_admin_network && record.host.quarantine.is_none() {
            let quarantine = tenant_system::quarantine_until_restart();
            tx.set_host_network(&dpu.host, record.host.desired_network_version, true, Some(&quarantine), now).await?;
            tx.put_finding(&dpu.host, &Finding::new(FindingId::TENANT_SYSTEM, true, now)).await?;
        }
        if let Some(past) = held.observed_network_version {
            tx.move_host_network_past(&dpu.host, past, now).await?;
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
        // A free host may have had a tenant that the database does not know of, unless it was taken over as it is.
        // Unknown DPUs with tenants show a lost database. Its hosts may be released and not wiped, or their reports late.
        let is_taken_over = served.is_none()
            && self.store.unknown_tenant_at().is_none()
            && record.host.quarantine.is_none()
            && self.store.paused_since().is_none()
            && held.observed_network_version.is_some_and(|runs| runs.micros() < record.host.added_at.micros());
        // A backup can have an instance from before its hand-over. What is on the disks is then that tenant's own.
        let serves_own_instance = record.instance.as_ref().is_some_and(|own| served == Some(own.id));
        if record.host.use_admin_network && !is_taken_over && !serves_own_instance {
            tx.put_finding(&dpu.host, &Finding::new(rules::Host::cleaning_due, true, now)).await?;
        }
        self.store.accept_lost(&dpu.id);
        tx.release_hold(&dpu.id).await?;
        tx.remove_health_report(&dpu.id, HELD_SOURCE).await?;
        tx.describe(format!("made DPU {} run the site's configuration", dpu.name));
        tx.commit().await?;
        tracing::warn!(dpu = %dpu.name, "an operator replaces what a held DPU runs with this site's configuration");
        Ok(())
    }

    /// Removes a DPU from the site. Returns the version of its agent; empty if it has never reported one.
    pub async fn remove_dpu(&self, caller: &Caller, dpu: &str) -> Result<String, OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin_even_if_paused(caller).await?;
        let dpu = tx.find_dpu(dpu).await?;
        // Without this DPU, the confirmations of the others would be enough to release the instance's addresses.
        if let Some(instance) = tx.instance_on(&dpu.host).await? {
            return Err(OpError::FailedPrecondition(format!(
                "DPU {} carries instance {}: delete the instance first, or force-delete the host",
                dpu.name, instance.id
            )));
        }
        let seen = tx.observation(&dpu.id).await?;
        let agent_version = seen.and_then(|seen| seen.agent_version).unwrap_or_default();
        tx.forget_dpu(&dpu.id).await?;
        tx.describe(format!("forgot DPU {}", dpu.name));
        tx.commit().await?;
        tracing::info!(dpu = %dpu.name, id = %dpu.id, "DPU forgotten");
        Ok(agent_version)
    }

    /// Interfaces of hosts behind their DPUs, by id and address. A DPU sees only the one behind itself.
    pub async fn host_interfaces(
        &self,
        caller: &Caller,
        id: Option<&str>,
        address: Option<IpAddr>,
    ) -> Result<Vec<forge::MachineInterface>, OpError> {
        caller.require(Permission::RunDpuAgent)?;
        let cache = self.store.cached().await?;
        let records = match caller.role() {
            Role::Machine(dpu) => cache.host_of_dpu(dpu).into_iter().collect(),
            _ => cache.all(),
        };
        let wanted = |record: &HostRecord, dpu: &Dpu| {
            caller.authorize_for(&dpu.id).is_ok()
                && id.is_none_or(|id| id == dpu.host_interface_id)
                && address.is_none_or(|address| record.numbers_of(&dpu.id).admin_address == Some(address))
        };
        let of_host = |record: &HostRecord| -> Vec<forge::MachineInterface> {
            record.dpus.iter().filter(|dpu| wanted(record, dpu)).map(|dpu| interface(record, dpu)).collect()
        };
        Ok(records.iter().flat_map(|record| of_host(record)).collect())
    }
}

fn interface(record: &HostRecord, dpu: &Dpu) -> forge::MachineInterface {
    let address = record.numbers_of(&dpu.id).admin_address;
    forge::MachineInterface {
        id: Some(proto::common::MachineInterfaceId { value: dpu.host_interface_id.clone() }),
        attached_dpu_machine_id: Some((&dpu.id).into()),
        machine_id: Some((&record.host.id).into()),
        hostname: record.host.name.clone(),
        primary_interface: dpu.primary(),
        mac_address: if dpu.primary() { record.host.mac.clone() } else { String::new() },
        address: address.iter().map(ToString::to_string).collect(),
    }
}
