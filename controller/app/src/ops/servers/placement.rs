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
//! 1. Sort the vacant hosts of the type into groups. A vacant host has a DPU and no instance, which is cheap to check.
//! 2. Order the groups that are large enough by size, smallest first.
//! 3. In each group, by host name, take the hosts that have the InfiniBand ports and that the rules let this tenant
//!    have. The first group that yields enough hosts wins.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fleet::{HostRecord, SiteCache};
use proto::{MachineId, forge};

use crate::ops::{
    context::Operations,
    detailed_error::{DetailedError, field_error, invalid_field},
    error::OpError,
    infiniband::has_ports_for,
    reason::Reason,
    tenant_name::TenantName,
    tenants::capacity::is_vacant,
    vacancies::host_type,
};

/// Describes the hosts that a request needs.
pub(super) struct Demand<'a> {
    pub(super) tenant: &'a TenantName,
    pub(super) count: usize,
    pub(super) instance_type: &'a str,
    /// What the hosts must share: `rack`, or the key of a label. It is empty if they can be anywhere.
    pub(super) same: &'a str,
    /// The config that each server will have, which says what InfiniBand ports a host needs.
    pub(super) config: Option<&'a forge::InstanceConfig>,
    /// These hosts have refused an earlier try of this request.
    pub(super) excluded_hosts: BTreeSet<MachineId>,
}

impl Operations {
    /// Returns free hosts for a demand, from the smallest group that has enough.
    pub(super) async fn place(&self, cache: &SiteCache, demand: &Demand<'_>) -> Result<Vec<MachineId>, DetailedError> {
        let mut groups = vacant_groups(cache, demand).await?;
        groups.retain(|group| group.len() >= demand.count);
        groups.sort_by_key(Vec::len);
        for group in groups {
            let mut chosen = Vec::new();
            for record in group {
                tokio::task::consume_budget().await;
                let has_ports = has_ports_for(&record, self.queries.switches(), demand.config);
                if has_ports && self.is_free(cache, &record, demand.tenant.as_str()) {
                    chosen.push(record.host.id.clone());
                }
                if chosen.len() == demand.count {
                    return Ok(chosen);
                }
            }
        }
        Err(demand.no_capacity())
    }
}

/// Returns the candidates for a demand in their groups. A `same` that no host of the site has, vacant or not, is refused
/// as an unknown name, because waiting for capacity would not help.
async fn vacant_groups(cache: &SiteCache, demand: &Demand<'_>) -> Result<Vec<Vec<Arc<HostRecord>>>, DetailedError> {
    let mut groups = BTreeMap::<String, Vec<Arc<HostRecord>>>::new();
    let mut is_key_known = demand.same.is_empty();
    // Every name sorts after the empty one, so this visits all hosts by name.
    for record in cache.after("") {
        tokio::task::consume_budget().await;
        let Some(group) = demand.group_of(&record) else { continue };
        is_key_known = true;
        if demand.is_candidate(&record) {
            groups.entry(group.to_owned()).or_default().push(record);
        }
    }
    if !is_key_known {
        let why = format!("no host has a `{}`", demand.same.escape_default());
        return Err(invalid_field("same", why).because(Reason::UnknownName));
    }
    Ok(groups.into_values().collect())
}

impl Demand<'_> {
    /// Returns the name of a host's group, or `None` if the host lacks the rack or the label.
    fn group_of<'r>(&self, record: &'r HostRecord) -> Option<&'r str> {
        match self.same {
            "" => Some("the whole site"),
            "rack" => record.host.rack.as_deref(),
            key => record.host.all_labels().get(key).copied(),
        }
    }

    fn is_candidate(&self, record: &HostRecord) -> bool {
        is_vacant(record) && host_type(record) == self.instance_type && !self.excluded_hosts.contains(&record.host.id)
    }

    /// Returns the refusal for too few free hosts.
    pub(super) fn no_capacity(&self) -> DetailedError {
        let mut why = match self.count {
            1 => format!("there is no free host of type `{}`", self.instance_type),
            count => format!("there are not {count} free hosts of type `{}`", self.instance_type),
        };
        if !self.same.is_empty() {
            why = format!("{why} with one `{}`", self.same.escape_default());
        }
        field_error(OpError::FailedPrecondition, "count", why).because(Reason::NoCapacity)
    }
}
