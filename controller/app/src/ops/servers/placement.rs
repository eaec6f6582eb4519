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
//! 2. Order the groups that are large enough: those with hosts that are meant for the tenant first, then the smallest.
//! 3. In each group, take the hosts that the site offers to this tenant. The first group that yields enough wins.
//! 4. Only if none does, repeat step 3 with the hosts that were given back as broken.
//! 5. A check repeats it once more, with the hosts that will be free soon.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fleet::{HostRecord, SiteCache};
use proto::MachineId;

use super::order::Order;
use crate::ops::{
    caller::Caller,
    context::Operations,
    detailed_error::{DetailedError, field_error},
    error::OpError,
    free_hosts::{
        offer::{Offer, Verdict},
        outlook::Outlook,
    },
    instances::placement::SkippedHosts,
    reason::Reason,
    vacancies::Horizon,
};

/// Describes the hosts that a request needs.
pub(super) struct Demand<'a> {
    pub(super) order: &'a Order,
    pub(super) outlook: &'a Outlook,
    /// So many more hosts of the type have to be left, anywhere.
    pub(super) others_elsewhere: usize,
    /// These hosts have refused an earlier try of this request.
    pub(super) excluded_hosts: BTreeSet<MachineId>,
}

/// One pass over the groups. Each admits more hosts than the one before it.
#[derive(Clone, Copy)]
struct Pass {
    takes_reported: bool,
    horizon: Horizon,
}

const PASSES: [Pass; 3] = [
    Pass { takes_reported: false, horizon: Horizon::Now },
    Pass { takes_reported: true, horizon: Horizon::Now },
    Pass { takes_reported: true, horizon: Horizon::Soon },
];

impl Operations {
    /// Returns free hosts for a demand, from one group that has enough.
    pub(super) async fn place(
        &self,
        cache: &SiteCache,
        caller: &Caller,
        demand: &Demand<'_>,
    ) -> Result<Vec<MachineId>, DetailedError> {
        let order = demand.order;
        if let Some(host) = &order.host {
            return Ok(vec![host.clone()]);
        }
        let mut offer = self.offer(cache, order.tenant.as_str(), demand.outlook).await;
        let preference = offer.preference(order.wish());
        let mut groups = vacant_groups(cache, demand).await?;
        groups.retain(|group| group.len() >= order.count);
        groups.sort_by_cached_key(|group| (Reverse(preference.count_meant(group, order.count)), group.len()));
        let has_reported = |group: &[Arc<HostRecord>]| group.iter().any(|record| record.reported_issue().is_some());
        for pass in PASSES.into_iter().filter(|pass| [Horizon::Now, demand.outlook.horizon].contains(&pass.horizon)) {
            for group in &groups {
                if pass.takes_reported && pass.horizon == Horizon::Now && !has_reported(group) {
                    continue;
                }
                let admitted = group.iter().filter(|record| pass.takes_reported || record.reported_issue().is_none());
                let mut left = offer.clone();
                let hosts = preference.sorted(admitted.cloned());
                let chosen = take_hosts(&mut left, order, hosts, pass.horizon, order.count).await;
                if chosen.len() == order.count && demand.has_others_elsewhere(cache, &mut left, &chosen).await {
                    return Ok(chosen);
                }
            }
        }
        let remark = self.reservation_remark(cache, order.tenant.as_str(), &order.types, demand.outlook).await;
        // The states and the alerts of hosts are the operators'.
        if order.count > 1 || caller.role().is_for_tenants() {
            return Err(demand.no_capacity(remark));
        }
        let mut skipped = SkippedHosts::default();
        for record in groups.iter().flatten() {
            tokio::task::consume_budget().await;
            if let Verdict::Withheld(cause) = offer.ask(order.wish(), record, demand.outlook.horizon) {
                skipped.add(record, cause);
            }
        }
        if skipped.is_empty() {
            return Err(demand.no_capacity(remark));
        }
        Err(OpError::FailedPrecondition(skipped.describe(&order.template)).because(Reason::NoCapacity).about("count"))
    }
}

/// Takes up to `limit` of these hosts from an offer, and returns them.
async fn take_hosts(
    offer: &mut Offer<'_>,
    order: &Order,
    hosts: Box<dyn Iterator<Item = Arc<HostRecord>> + Send + '_>,
    horizon: Horizon,
    limit: usize,
) -> Vec<MachineId> {
    let mut chosen = Vec::new();
    for record in hosts {
        tokio::task::consume_budget().await;
        if matches!(offer.take(order.wish(), &record, horizon), Verdict::Yes(_)) {
            chosen.push(record.host.id.clone());
        }
        if chosen.len() == limit {
            break;
        }
    }
    chosen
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
        let may_be_free = record
            .instance
            .as_ref()
            .is_none_or(|instance| self.outlook.horizon == Horizon::Soon && !self.outlook.keeps(instance));
        may_be_free && self.order.fits(record) && !self.excluded_hosts.contains(&record.host.id)
    }

    /// Returns true if the offer has the hosts for the other places too, beside those that are `chosen`.
    async fn has_others_elsewhere(&self, cache: &SiteCache, offer: &mut Offer<'_>, chosen: &[MachineId]) -> bool {
        let wanted = self.others_elsewhere;
        if wanted == 0 {
            return true;
        }
        let others = cache.after("").filter(|record| self.is_candidate(record) && !chosen.contains(&record.host.id));
        let others = Vec::from_iter(others);
        take_hosts(offer, self.order, Box::new(others.into_iter()), self.outlook.horizon, wanted).await.len() == wanted
    }

    /// Returns the refusal for too few free hosts. It ends with the `remark` on reservations, if there is one.
    pub(super) fn no_capacity(&self, remark: Option<String>) -> DetailedError {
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
        if self.others_elsewhere > 0 {
            why = format!("{why}, beside {} for other new instances,", self.others_elsewhere);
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
        let why = with_remark(why.trim_end_matches(','), remark);
        field_error(OpError::FailedPrecondition, "count", why).because(Reason::NoCapacity)
    }
}

/// Adds to the cause of a refusal what reservations have to do with it.
pub(super) fn with_remark(why: &str, remark: Option<String>) -> String {
    match remark {
        Some(remark) => format!("{why}; {remark}"),
        None => why.to_owned(),
    }
}
