//! Proposes hosts for servers. It reads the cache and reserves nothing: the allocation checks each host again.
//!
//! # Invariant
//!
//! A proposal has as many hosts as the request wants, all of its type and from one group. A group is the hosts that
//! share the rack or the label that the request names in `same`. Without `same`, the whole site is one group.
//!
//! # The failure that it prevents
//!
//! Servers that must be close to each other are never spread over racks. Small requests do not break up the large
//! groups that a later, larger request would need.
//!
//! # Order of steps
//!
//! 1. Sort the vacant hosts of the type into groups. A vacant host has no instance, which is cheap to check.
//! 2. Order the groups that are large enough by size, smallest first.
//! 3. In each group, by host name, take the hosts that have the InfiniBand ports and that the rules let this tenant
//!    have. Those of the second choice come after the others. The first group that yields enough hosts wins.
//! 4. Only if none does, repeat step 3 with the hosts that were given back as broken at the end of each group.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fleet::{HostRecord, SiteCache, hardware::HardwareSummary};
use proto::{MachineId, forge::instance_operating_system_config::Variant};

use super::order::Order;
use crate::{
    ops::{
        caller::Caller,
        context::Operations,
        detailed_error::{DetailedError, field_error},
        error::OpError,
        infiniband::has_ports_for,
        instances::placement::{SkippedHosts, fits},
        reason::Reason,
        vacancies::host_type,
    },
    rule_packs::Availability,
};

/// Describes the hosts that a request needs.
pub(super) struct Demand<'a> {
    pub(super) order: &'a Order,
    /// These hosts have refused an earlier try of this request.
    pub(super) excluded_hosts: BTreeSet<MachineId>,
}

/// What a search does with the hosts that were given back as broken.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reported {
    LeftOut,
    Last,
}

impl Operations {
    /// Returns free hosts for a demand, from the smallest group that has enough.
    pub(super) async fn place(
        &self,
        cache: &SiteCache,
        caller: &Caller,
        demand: &Demand<'_>,
    ) -> Result<Vec<MachineId>, DetailedError> {
        let Order { count, host, .. } = demand.order;
        if let Some(host) = host {
            return Ok(vec![host.clone()]);
        }
        let mut groups = vacant_groups(cache, demand).await?;
        groups.retain(|group| group.len() >= *count);
        groups.sort_by_key(Vec::len);
        for reported in [Reported::LeftOut, Reported::Last] {
            for group in &groups {
                let chosen = self.free_hosts(cache, demand, group, reported, *count).await;
                if chosen.len() == *count {
                    return Ok(chosen);
                }
            }
            groups.retain(|group| group.iter().any(|record| record.reported_issue().is_some()));
        }
        // The states and the alerts of hosts are the operators'.
        if *count > 1 || caller.role().is_for_tenants() {
            return Err(demand.no_capacity());
        }
        self.explain_shortage(cache, demand).await
    }

    /// Returns the refusal for a single server, with what keeps each vacant host from tenants.
    async fn explain_shortage<T>(&self, cache: &SiteCache, demand: &Demand<'_>) -> Result<T, DetailedError> {
        let mut skipped = SkippedHosts::default();
        for record in vacant_groups(cache, demand).await?.iter().flatten() {
            tokio::task::consume_budget().await;
            if let Some(Availability::Unallocatable(blocker)) = self.availability_of(cache, record, demand.order) {
                skipped.add(record, blocker.cause());
            }
        }
        if skipped.is_empty() {
            return Err(demand.no_capacity());
        }
        let why = skipped.describe(&demand.order.template);
        Err(OpError::FailedPrecondition(why).because(Reason::NoCapacity).about("count"))
    }

    /// Returns what the rules say of a host now, or `None` if it is gone or lacks the InfiniBand ports.
    pub(super) fn availability_of(
        &self,
        cache: &SiteCache,
        record: &HostRecord,
        order: &Order,
    ) -> Option<Availability> {
        if !has_ports_for(record, self.queries.switches(), order.template.config.as_ref()) {
            return None;
        }
        let allow_unhealthy = order.template.allow_unhealthy_machine;
        Some(self.queries.availability_for(&cache.current(&record.host.id)?, Some(&order.tenant), allow_unhealthy))
    }

    /// Returns true for a host on which a rollout is on trial, or whose disks take no usual image.
    fn is_second_choice(&self, record: &HostRecord, order: &Order) -> bool {
        let os = order.template.config.as_ref().and_then(|config| config.os.as_ref());
        let has_image = matches!(os.and_then(|os| os.variant.as_ref()), Some(Variant::Image(_)));
        self.has_unproven_config(record) || (has_image && HardwareSummary::cached(record).only_4k_sectors)
    }

    /// Returns up to `limit` hosts of a group that the tenant can get now.
    async fn free_hosts(
        &self,
        cache: &SiteCache,
        demand: &Demand<'_>,
        group: &[Arc<HostRecord>],
        reported: Reported,
        limit: usize,
    ) -> Vec<MachineId> {
        let sound = || group.iter().filter(|record| record.reported_issue().is_none());
        let first_choice = sound().filter(|record| !self.is_second_choice(record, demand.order));
        let second_choice = sound().filter(|record| self.is_second_choice(record, demand.order));
        let last = group.iter().filter(|record| reported == Reported::Last && record.reported_issue().is_some());
        let candidates: Box<dyn Iterator<Item = &Arc<HostRecord>> + Send> =
            Box::new(first_choice.chain(second_choice).chain(last));
        let mut chosen = Vec::new();
        for record in candidates {
            tokio::task::consume_budget().await;
            if self.availability_of(cache, record, demand.order) == Some(Availability::Free) {
                chosen.push(record.host.id.clone());
            }
            if chosen.len() == limit {
                break;
            }
        }
        chosen
    }
}

/// Returns the candidates for a demand in their groups. A `same` that no host of the site has, vacant or not, is refused
/// as an unknown name, because waiting for capacity would not help.
async fn vacant_groups(cache: &SiteCache, demand: &Demand<'_>) -> Result<Vec<Vec<Arc<HostRecord>>>, DetailedError> {
    let mut groups = BTreeMap::<String, Vec<Arc<HostRecord>>>::new();
    let location = &demand.order.location;
    let mut is_key_known = location.key.is_empty();
    // Every name sorts after the empty one, so this visits all hosts by name.
    for record in cache.after("") {
        tokio::task::consume_budget().await;
        let Some(group) = location.value_of(&record) else { continue };
        if location.value.as_deref().is_some_and(|settled| settled != group) {
            continue;
        }
        is_key_known = true;
        if demand.is_candidate(&record) {
            groups.entry(group.to_owned()).or_default().push(record);
        }
    }
    if !is_key_known {
        return Err(location.unknown());
    }
    Ok(groups.into_values().collect())
}

impl Demand<'_> {
    fn is_candidate(&self, record: &HostRecord) -> bool {
        fits(record, &self.order.template)
            && self.order.types.contains(host_type(record))
            && !self.excluded_hosts.contains(&record.host.id)
    }

    /// Returns the refusal for too few free hosts.
    pub(super) fn no_capacity(&self) -> DetailedError {
        let Order { count, types, location, template, .. } = self.order;
        let mut why = match (count, Vec::from_iter(types).as_slice()) {
            (1, [only]) => format!("there is no free host of type `{only}`"),
            (_, [only]) => format!("there are not {count} free hosts of type `{only}`"),
            _ => "no host that fits the request is free".to_owned(),
        };
        let network = template.config.as_ref().and_then(|config| config.network.as_ref());
        let interfaces = network.iter().flat_map(|network| &network.interfaces);
        if let Some(last @ 1..) = interfaces.map(|interface| interface.device_instance).max() {
            why = format!("{why} with a DPU at position {last}");
        }
        let key = location.key.escape_default();
        if location.value.is_some() {
            why = format!(
                "{why} in the `{key}` that the request needs: wait until hosts there are wiped or repaired, or \
                 ask for any host, with a new name and no placement option"
            );
        } else if !location.key.is_empty() {
            why = format!("{why} with one `{key}`");
        }
        field_error(OpError::FailedPrecondition, "count", why).because(Reason::NoCapacity)
    }
}
