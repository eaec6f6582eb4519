//! Chooses the hosts of servers.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fleet::{HostRecord, SiteCache};
use proto::{MachineId, forge};

use crate::ops::{
    context::Operations,
    error::{OpError, invalid},
    infiniband::has_ports_for,
    tenants::capacity::is_vacant,
    vacancies::host_type,
};

/// The hosts that a request needs.
pub(super) struct Demand<'a> {
    pub(super) tenant: &'a str,
    pub(super) count: usize,
    pub(super) instance_type: &'a str,
    /// `rack`, or the key of a label whose value they share; empty if they can be anywhere.
    pub(super) same: &'a str,
    pub(super) config: Option<&'a forge::InstanceConfig>,
    /// Hosts that have refused it.
    pub(super) refused: BTreeSet<MachineId>,
}

impl Operations {
    /// Free hosts by name, from the group with the fewest vacant ones that has enough. That keeps large groups whole.
    pub(super) async fn place(&self, site: &SiteCache, demand: &Demand<'_>) -> Result<Vec<MachineId>, OpError> {
        let mut groups = BTreeMap::<String, Vec<Arc<HostRecord>>>::new();
        let mut is_key_known = demand.same.is_empty();
        for record in site.after("") {
            tokio::task::consume_budget().await;
            let fits = is_vacant(&record)
                && host_type(&record) == demand.instance_type
                && !demand.refused.contains(&record.host.id);
            let group = match demand.same {
                "" => Some(""),
                "rack" => record.host.rack.as_deref(),
                key => record.host.all_labels().get(key).copied(),
            };
            is_key_known |= group.is_some();
            if let Some(group) = group.filter(|_| fits).map(str::to_owned) {
                groups.entry(group).or_default().push(record);
            }
        }
        if !is_key_known {
            let why = format_args!("no host has a `{}`", demand.same.escape_default());
            return Err(invalid("same", why).because("unknown_name"));
        }
        let mut groups = Vec::from_iter(groups.into_values().filter(|group| group.len() >= demand.count));
        groups.sort_by_key(Vec::len);
        for group in groups {
            let mut chosen = Vec::new();
            for record in group {
                tokio::task::consume_budget().await;
                if has_ports_for(&record, self.queries.switches(), demand.config)
                    && self.is_free(site, &record, demand.tenant)
                {
                    chosen.push(record.host.id.clone());
                }
                if chosen.len() == demand.count {
                    return Ok(chosen);
                }
            }
        }
        Err(demand.unmet())
    }
}

impl Demand<'_> {
    pub(super) fn unmet(&self) -> OpError {
        let Self { count, instance_type, same, .. } = self;
        let hosts = if *count == 1 { "is no free host".to_owned() } else { format!("are not {count} free hosts") };
        let together = if same.is_empty() { String::new() } else { format!(" with one `{}`", same.escape_default()) };
        let why = format!("count: there {hosts} of type `{instance_type}`{together}");
        OpError::FailedPrecondition(why).because("no_capacity")
    }
}
