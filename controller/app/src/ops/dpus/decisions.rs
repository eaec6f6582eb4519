//! Operators' decisions about DPUs, and the interfaces of hosts behind them.

use std::net::IpAddr;

use fleet::{Dpu, HostRecord};
use proto::forge;

use crate::ops::{
    caller::{Caller, Permission, Role},
    context::Operations,
    error::OpError,
};

impl Operations {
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
