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
//! 3. Take the state from that status, and replace ids and stored names with the names that the caller knows.

use fleet::{Instance, SiteCache};
use proto::{
    MachineId,
    tenants::{InstalledSystem, Server},
};

use super::labels::{PLACEMENT_GROUP, SAME, is_reserved, label, placement_group_size};
use crate::ops::{
    caller::Caller,
    context::Operations,
    instances::{
        installed_system::{other_installed_system, stored_system},
        reserved_labels::is_protected,
    },
    tenants::capacity::type_of,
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
        let actual = status.actual?;
        let labels = instance.metadata.labels.iter().filter(|label| !is_reserved(&label.key));
        let stored = shown_system(caller, stored_system(instance));
        let (vpc, vpc_security_group) = first_vpc(cache, instance).unwrap_or_default();
        Some(Server {
            id: instance.id.to_string(),
            name: instance.metadata.name.clone(),
            tenant: instance.tenant.clone(),
            state: actual.state,
            power: actual.power,
            details: status.tenant.unwrap_or_default().state_details,
            r#type: type_of(instance).to_owned(),
            rack: record.host.rack.clone().unwrap_or_default(),
            addresses: actual.addresses,
            public_addresses: actual.public_addresses,
            vpc: caller.shown(&vpc).to_owned(),
            vpc_security_group: caller.shown(&vpc_security_group).to_owned(),
            security_group: caller.shown(instance.own_group().unwrap_or_default()).to_owned(),
            partition: partition_name(cache, instance).unwrap_or_default(),
            image: stored.image,
            labels: labels.map(|label| (label.key.clone(), label.value.clone().unwrap_or_default())).collect(),
            pending_updates: status.pending_updates,
            version: instance.config_version.to_string(),
            created_at: instance.created_at.to_string(),
            protected: is_protected(&instance.metadata),
            placement_group: label(instance, PLACEMENT_GROUP).unwrap_or_default().to_owned(),
            same: label(instance, SAME).unwrap_or_default().to_owned(),
            ssh_keys: stored.ssh_keys,
            user_data_sha256: stored.user_data_sha256,
            installed: other_installed_system(&record).map(|installed| shown_system(caller, installed)),
            placement_group_size: placement_group_size(instance).unwrap_or_default(),
            conditions: actual.conditions,
        })
    }
}

/// A viewer may not read user data, and could test guesses of its secrets against the digest.
fn shown_system(caller: &Caller, mut system: InstalledSystem) -> InstalledSystem {
    if caller.only_reads() {
        system.user_data_sha256.clear();
    }
    system
}

/// Returns the stored names of the VPC that the instance's first interface is in, and of that VPC's security group.
fn first_vpc(cache: &SiteCache, instance: &Instance) -> Option<(String, String)> {
    let networks = cache.networks();
    let vpc = networks.vpc(instance.interfaces.first()?.vpc)?;
    Some((vpc.name.clone(), vpc.security_group.clone().unwrap_or_default()))
}

/// Returns the name of the partition that the instance's first InfiniBand interface is in.
fn partition_name(cache: &SiteCache, instance: &Instance) -> Option<String> {
    let interface = instance.config.infiniband.as_ref()?.ib_interfaces.first()?;
    let id = interface.ib_partition_id.as_ref()?;
    let partition = cache.partitions.get(&id.value).pop()?;
    Some(partition.metadata.name.clone())
}
