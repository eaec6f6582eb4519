//! An index of the instances of a tenant, and of those that use a VPC, a security group or an extension service.

use std::hash::{DefaultHasher, Hash, Hasher as _};

use ahash::{HashMap, HashSet};
use proto::MachineId;

use crate::{
    ids::{ExtensionServiceId, VpcId},
    records::Instance,
};

/// Something that instances use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Used<'a> {
    /// By a current, former or future interface.
    Vpc(VpcId),
    /// As their own, instead of their VPCs' groups.
    Group(&'a str),
    /// In any version, unless they have removed it.
    Service(ExtensionServiceId),
    /// Its quota.
    Tenant(&'a str),
}

/// All that an instance uses.
pub fn used_by(instance: &Instance) -> impl Iterator<Item = Used<'_>> {
    let vpcs = instance.all_interfaces().map(|interface| Used::Vpc(interface.vpc));
    let group = instance.own_group();
    let services = instance.services.iter().flat_map(|all| &all.wanted).map(|service| Used::Service(service.id));
    vpcs.chain(group.map(Used::Group)).chain(services).chain([Used::Tenant(&instance.tenant)])
}

/// Returns the hash of an instance's name within its tenant, if it was created as a server.
fn server_name_hash(instance: &Instance) -> Option<u64> {
    if instance.is_server() { Some(hash_of((&instance.tenant, &instance.metadata.name))) } else { None }
}

fn hashes(instance: &Instance) -> impl Iterator<Item = u64> {
    used_by(instance).map(hash_of).chain(server_name_hash(instance))
}

/// Hosts by the hash of what their instances use, which includes a server's name.
#[derive(Debug, Default)]
pub(super) struct InstanceUsers(HashMap<u64, HashSet<MachineId>>);

impl InstanceUsers {
    pub(super) fn replace(&mut self, host: &MachineId, former: Option<&Instance>, new: Option<&Instance>) {
        let [former, new] = [former, new].map(|instance| move || instance.into_iter().flat_map(hashes));
        if former().eq(new()) {
            return;
        }
        for hash in former() {
            if self.0.get_mut(&hash).is_some_and(|hosts| hosts.remove(host) && hosts.is_empty()) {
                self.0.remove(&hash);
            }
        }
        for hash in new() {
            self.0.entry(hash).or_default().insert(host.clone());
        }
    }

    /// Returns the hosts of a tenant's servers with this name, and perhaps others.
    pub(super) fn of_server_name(&self, tenant: &str, name: &str) -> impl Iterator<Item = &MachineId> {
        self.0.get(&hash_of((tenant, name))).into_iter().flatten()
    }

    /// The hosts of all instances that use it, and perhaps others.
    pub(super) fn of(&self, used: Used<'_>) -> impl Iterator<Item = &MachineId> {
        self.0.get(&hash_of(used)).into_iter().flatten()
    }
}

pub(super) fn hash_of(unique: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    unique.hash(&mut hasher);
    hasher.finish()
}
