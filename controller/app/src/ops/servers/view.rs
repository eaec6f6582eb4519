//! Shows an instance as a server.
//!
//! # Invariant
//!
//! A view shows an instance that the caller sees. It has neither the host's name or id nor the user data.
//!
//! # The failure that it prevents
//!
//! The cache changes while a request runs. A host that was found for one tenant's server can have another tenant's
//! instance by the time that it is shown.
//!
//! # Order of steps
//!
//! 1. Read the host again, and check the tenant of the instance that it has now.
//! 2. Read the status, which is a second look at the cache, and check that it is the same instance's.
//! 3. Combine the status with the power state, and replace ids and stored names with the names that the caller knows.

use fleet::{Instance, InstanceInterface, SiteCache};
use proto::{MachineId, forge::TenantState, tenants::Server};
use rules::Purpose;
use types::Timestamp;

use super::labels::{IMAGE_NAME, is_reserved, label};
use crate::{
    ops::{caller::Caller, context::Operations, tenants::capacity::type_of},
    status::power::Power,
};

impl Operations {
    /// Returns the server on a host, or `None` if the host has no instance that the caller sees.
    pub(super) fn server_view(&self, cache: &SiteCache, caller: &Caller, host: &MachineId) -> Option<Server> {
        let record = cache.current(host)?;
        let instance = record.instance.as_ref()?;
        if !caller.sees(&instance.tenant) {
            return None;
        }
        let instance_view = self.instance_on(cache, host)?;
        if instance_view.id != Some(instance.id.into()) {
            return None;
        }
        let status = instance_view.status?;
        let tenant_status = status.tenant.unwrap_or_default();
        let rules = self.queries.rules().of(&record);
        let power = Power::of(&record, &rules, Timestamp::now());
        let is_host_at_rest = rules.is_for(Purpose::InUse, &record.life.state);
        let addresses = instance.interfaces.iter().flat_map(InstanceInterface::addresses);
        let labels = instance.metadata.labels.iter().filter(|label| !is_reserved(&label.key));
        Some(Server {
            id: instance.id.to_string(),
            name: instance.metadata.name.clone(),
            tenant: instance.tenant.clone(),
            state: server_state(tenant_status.state(), power, is_host_at_rest),
            power: power.name().to_owned(),
            details: tenant_status.state_details,
            r#type: type_of(instance).to_owned(),
            rack: record.host.rack.clone().unwrap_or_default(),
            addresses: addresses.map(|address| address.to_string()).collect(),
            vpc: caller.shown(&vpc_name(cache, instance).unwrap_or_default()).to_owned(),
            security_group: caller.shown(instance.own_group().unwrap_or_default()).to_owned(),
            partition: partition_name(cache, instance).unwrap_or_default(),
            image: label(instance, IMAGE_NAME).unwrap_or_default().to_owned(),
            labels: labels.map(|label| (label.key.clone(), label.value.clone().unwrap_or_default())).collect(),
            pending_updates: status.pending_updates,
            version: instance.config_version.to_string(),
            created_at: instance.created_at.to_string(),
        })
    }
}

/// Returns the state that a server shows. A host is at rest while its tenant uses it and the site does no work on it. A
/// host that is off during such work is not `stopped`.
fn server_state(instance_state: TenantState, power: Power, is_host_at_rest: bool) -> String {
    match power {
        Power::Off if is_host_at_rest && instance_state != TenantState::Terminating => "stopped".to_owned(),
        Power::Starting | Power::Stopping if instance_state == TenantState::Ready => "configuring".to_owned(),
        _ => instance_state.as_str_name().to_lowercase(),
    }
}

/// Returns the stored name of the VPC that the instance's first interface is in.
fn vpc_name(cache: &SiteCache, instance: &Instance) -> Option<String> {
    let interface = instance.interfaces.first()?;
    Some(cache.networks().vpc(interface.vpc)?.name.clone())
}

/// Returns the name of the partition that the instance's first InfiniBand interface is in.
fn partition_name(cache: &SiteCache, instance: &Instance) -> Option<String> {
    let interface = instance.config.infiniband.as_ref()?.ib_interfaces.first()?;
    let id = interface.ib_partition_id.as_ref()?;
    let partition = cache.partitions.get(&id.value).pop()?;
    Some(partition.metadata.name.clone())
}
