//! VPCs and security groups in memory. The site cache changes them; others read them.

use std::collections::{BTreeMap, HashMap, HashSet};

use crate::{
    ids::{InstanceId, VpcId, VpcPrefixId},
    records::{Instance, SecurityGroup, Vpc},
};

/// VPCs and security groups, each with the revision of the site in which it last changed.
#[derive(Debug, Default)]
pub struct Networks {
    vpcs: HashMap<VpcId, (Vpc, u64)>,
    prefixes: HashMap<VpcPrefixId, VpcId>,
    groups: HashMap<String, (SecurityGroup, u64)>,
    /// The instances that have yet to get new versions for a change of these.
    pub due: DueBatches,
}

impl Networks {
    pub(crate) fn replace(
        &mut self,
        vpcs: Vec<(VpcId, Option<Vpc>)>,
        groups: Vec<(String, Option<SecurityGroup>)>,
        revision: u64,
    ) {
        for (id, vpc) in vpcs {
            for prefix in self.vpcs.remove(&id).into_iter().flat_map(|(former, _)| former.prefixes) {
                self.prefixes.remove(&prefix.id);
            }
            if let Some(vpc) = vpc {
                self.prefixes.extend(vpc.prefixes.iter().map(|prefix| (prefix.id, id)));
                self.vpcs.insert(id, (vpc, revision));
            }
        }
        for (name, group) in groups {
            match group {
                Some(group) => self.groups.insert(name, (group, revision)),
                None => self.groups.remove(&name),
            };
        }
    }

    /// Whether an instance's networks have changed since its present version. Read its record while this is held.
    pub fn is_renewal_due(&self, instance: InstanceId) -> bool {
        self.due.values().any(|batch| batch.contains(&instance))
    }

    /// How many new versions are due.
    pub fn due_renewals(&self) -> usize {
        self.due.values().map(|batch| batch.len()).sum()
    }

    /// The numbers of their batches, oldest first, each with its instance if it has only one.
    pub fn due_batches(&self) -> Vec<(i64, Option<InstanceId>)> {
        let only = |batch: &HashSet<InstanceId>| batch.iter().next().copied().filter(|_| batch.len() == 1);
        self.due.iter().map(|(number, batch)| (*number, only(batch))).collect()
    }

    /// All VPCs, in no order.
    pub fn vpcs(&self) -> impl Iterator<Item = &Vpc> {
        self.vpcs.values().map(|(vpc, _)| vpc)
    }

    /// A VPC by id.
    pub fn vpc(&self, id: VpcId) -> Option<&Vpc> {
        self.vpcs.get(&id).map(|(vpc, _)| vpc)
    }

    /// A VPC by id, or otherwise by name. A name goes before another spelling of an id, as in the store.
    pub fn find_vpc(&self, id_or_name: &str) -> Option<&Vpc> {
        let by_id = id_or_name.parse().ok().and_then(|id| self.vpc(id));
        let exact = by_id.filter(|vpc| vpc.id.to_string() == id_or_name);
        exact.or_else(|| self.vpcs().find(|vpc| vpc.name == id_or_name)).or(by_id)
    }

    /// The VPC that has this prefix.
    pub fn vpc_of_prefix(&self, prefix: VpcPrefixId) -> Option<&Vpc> {
        self.vpc(*self.prefixes.get(&prefix)?)
    }

    /// A security group by name.
    pub fn group(&self, name: &str) -> Option<&SecurityGroup> {
        self.groups.get(name).map(|(group, _)| group)
    }

    /// All security groups, in no order.
    pub fn groups(&self) -> impl Iterator<Item = &SecurityGroup> {
        self.groups.values().map(|(group, _)| group)
    }

    /// What an instance's configuration is made of: its VPCs with their peers, by name, and its security groups.
    pub fn of(&self, instance: &Instance) -> (Vec<&Vpc>, Vec<&SecurityGroup>) {
        let own = || instance.interfaces.iter().filter_map(|interface| self.vpc(interface.vpc));
        let peers = own().flat_map(|vpc| &vpc.peers).filter_map(|peer| self.vpc(*peer));
        let mut vpcs: Vec<&Vpc> = own().chain(peers).collect();
        vpcs.sort_by(|one, other| one.name.cmp(&other.name));
        vpcs.dedup_by(|one, other| one.id == other.id);
        let names = own().filter_map(|vpc| vpc.security_group.as_deref()).chain(instance.own_group());
        (vpcs, names.filter_map(|name| self.group(name)).collect())
    }

    /// The last revision of the site in which one of these changed.
    pub fn revision_of(&self, vpcs: &[&Vpc], groups: &[&SecurityGroup]) -> u64 {
        let vpcs = vpcs.iter().filter_map(|vpc| Some(self.vpcs.get(&vpc.id)?.1));
        vpcs.chain(groups.iter().filter_map(|group| Some(self.groups.get(&group.name)?.1))).max().unwrap_or_default()
    }
}

/// The instances in each batch, by its number.
pub type DueBatches = BTreeMap<i64, HashSet<InstanceId>>;
