//! Counts what a changed security group makes of its DPUs' lists before the transaction begins.
//!
//! The lists are built once for each VPC that uses the group, which can take seconds. Other writers do not wait for that,
//! and the transaction counts again only what has changed meanwhile.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use fleet::{
    HostRecord, Instance, InstanceId, SecurityGroup, SiteCache, Used, Vpc, VpcId,
    network::{Excess, NetworkSizes, SiteNetwork},
};

/// Instances, and copies of the networks that they are counted with.
pub(super) struct Precount {
    site: Arc<SiteNetwork>,
    hosts: BTreeMap<InstanceId, Arc<HostRecord>>,
    vpcs: HashMap<VpcId, Vpc>,
    groups: HashMap<String, SecurityGroup>,
}

/// An instance that a change takes past a limit, or further past it.
pub(super) struct Overflow {
    pub(super) instance: InstanceId,
    pub(super) excess: Excess,
}

impl Precount {
    /// Counts the users of a group as if it were `changed`.
    pub(super) fn of_group(
        site: Arc<SiteNetwork>,
        cache: &SiteCache,
        changed: SecurityGroup,
    ) -> Result<Self, Overflow> {
        let mut count = Self { site, hosts: BTreeMap::new(), vpcs: HashMap::new(), groups: HashMap::new() };
        let has_group = |vpc: &&Vpc| vpc.security_group.as_ref() == Some(&changed.name);
        let mut uses: Vec<_> = cache.networks().vpcs().filter(has_group).map(|vpc| Used::Vpc(vpc.id)).collect();
        uses.push(Used::Group(&changed.name));
        for record in uses.into_iter().flat_map(|used| cache.hosts_using(used)) {
            count.add(cache, record);
        }
        let former_groups = count.groups.clone();
        count.groups.insert(changed.name.clone(), changed);

        let vpcs = Vec::from_iter(count.vpcs.values());
        let groups = Vec::from_iter(count.groups.values());
        let former_groups = Vec::from_iter(former_groups.values());
        let mut sizes = NetworkSizes::new(&count.site, &vpcs, &groups);
        let mut former_sizes = NetworkSizes::new(&count.site, &vpcs, &former_groups);
        let mut over_limit = Vec::new();
        for instance in count.hosts.values().filter_map(|record| record.instance.as_ref()) {
            let Some(excess) = sizes.excess(instance) else { continue };
            if former_sizes.excess(instance).is_none_or(|before| before.rules < excess.rules) {
                return Err(Overflow { instance: instance.id, excess });
            }
            over_limit.push(instance.id);
        }
        // Whether these get worse depends on the group that the transaction replaces.
        for instance in over_limit {
            count.hosts.remove(&instance);
        }
        Ok(count)
    }

    /// Holds the cache's lock for one instance only: while a commit waits for it, polls do too.
    fn add(&mut self, cache: &SiteCache, record: Arc<HostRecord>) {
        // The networks of future interfaces are left to the transaction.
        let Some(instance) = record.instance.as_ref().filter(|instance| instance.network_update.is_none()) else {
            return;
        };
        let networks = cache.networks();
        let (vpcs, groups) = networks.of(instance);
        for vpc in vpcs {
            self.vpcs.entry(vpc.id).or_insert_with(|| vpc.clone());
        }
        for group in groups {
            self.groups.entry(group.name.clone()).or_insert_with(|| group.clone());
        }
        self.hosts.insert(instance.id, Arc::clone(&record));
    }

    /// Returns true if this very instance was within the limits.
    pub(super) fn has_passed(&self, instance: &Instance) -> bool {
        self.hosts.get(&instance.id).is_some_and(|record| record.instance.as_ref() == Some(instance))
    }

    /// Returns true if the count was made with these networks.
    pub(super) fn holds_for(&self, site: &Arc<SiteNetwork>, vpcs: &[Vpc], groups: &[SecurityGroup]) -> bool {
        let has_rules_of = |group: &SecurityGroup| {
            let counted = self.groups.get(&group.name);
            counted
                .is_some_and(|counted| counted.rules == group.rules && counted.stateful_egress == group.stateful_egress)
        };
        Arc::ptr_eq(&self.site, site)
            && vpcs.iter().all(|vpc| self.vpcs.get(&vpc.id) == Some(vpc))
            && groups.iter().all(has_rules_of)
    }
}
