//! Counts the hosts that servers could get now or soon, and chooses the rack of a new placement group by that.
//!
//! # Invariant
//!
//! A placement group settles only where there is room for its stated size, beside what other groups still lack there.
//! It holds no host for its later servers.
//!
//! # The failure that it prevents
//!
//! When all servers of a cluster are replaced, their hosts are being wiped while the first successor is placed. By the
//! free hosts alone it would go to another rack, which may be too small for the rest, and which they could never leave.
//! Two groups that begin at the same time would both choose the roomiest rack, and neither could be completed.
//!
//! # Order of steps
//!
//! 1. Take the rack of the group's released servers, if it has room, counting the hosts that are on their way back.
//! 2. Otherwise prefer the racks whose hosts are meant for the tenant, by a label or a reservation.
//! 3. Among those, take the roomiest that has enough free hosts now, or else the roomiest that will have enough.
//! 4. If none has room, a server that names its predecessor still returns to its rack. The old group is gone by then, and one
//!    host that has failed its wipe must not cost all servers.
//!
//! A successor without a group takes only step 1. In another rack, it could take the host of a group that is being replaced.

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc};

use fleet::{HostRecord, InstanceId, SiteCache};
use proto::tenants::CreateServersRequest;
use types::Timestamp;

use super::{
    labels::{PLACEMENT_GROUP, SAME, label, placement_group_size},
    neighbours::{Location, RACK, shared_key},
    order::Order,
    placement::with_remark,
};
use crate::ops::{
    context::Operations,
    detailed_error::{DetailedError, field_error, invalid_field},
    error::OpError,
    free_hosts::{
        offer::{Offer, Verdict, Wish},
        outlook::Outlook,
    },
    instances::lookup::tenant_in,
    reason::Reason,
    tenants::capacity::hosts_of,
    vacancies::{Horizon, host_type},
};

/// A rack, or the hosts with one value of a label.
#[derive(Default)]
struct Place {
    /// These could serve the order, and no tenant keeps them.
    hosts: Vec<Arc<HostRecord>>,
    /// The placement groups of the order's type that are here, by tenant and name.
    groups: BTreeMap<(String, String), Group>,
}

#[derive(Default)]
struct Group {
    members: u32,
    size: Option<u32>,
}

/// The hosts of one place that an order could get.
#[derive(Clone, Copy, Default)]
struct Room {
    free: usize,
    /// These are free too, but were given back as broken.
    reported: usize,
    /// These will be free once the site has finished its work on them.
    coming: usize,
}

impl Room {
    fn total(self) -> usize {
        self.free + self.reported + self.coming
    }

    /// Ranks racks for a number of servers. The greatest is the best.
    fn rank(self, wanted: usize) -> (bool, bool, usize) {
        (self.free >= wanted, self.free + self.reported >= wanted, self.free + self.coming)
    }
}

impl Operations {
    /// Settles the location of an order that begins a placement group, or that names its predecessor.
    pub(super) async fn settle_placement_group(
        &self,
        cache: &SiteCache,
        order: &mut Order,
        request: &CreateServersRequest,
        outlook: &Outlook,
    ) -> Result<(), DetailedError> {
        let size = request.placement_group_size as usize;
        if request.placement_group.is_empty() && size > 0 {
            return Err(invalid_field("placement_group_size", "needs `placement_group`"));
        }
        if order.host.is_some() || order.location.value.is_some() {
            return Ok(());
        }
        if request.placement_group.is_empty() {
            return self.return_to_former_rack(cache, order, request, outlook).await;
        }
        let wanted = size.max(order.count);
        let outlook = outlook.soon();
        let offer = self.offer(cache, order.tenant.as_str(), &outlook).await;
        let places = possible_places(cache, order, &outlook).await?;
        let mut last_resort = None;
        if let Some(former) = self.former_host(cache, order, request).await?
            && let Some((name, place)) = order.location.value_of(&former).and_then(|name| places.get_key_value(name))
        {
            let room = room(cache, &offer, order, place).await.total();
            if room >= wanted {
                order.location.value = Some(name.clone());
                return Ok(());
            }
            if room >= order.count && size > order.count && !request.replaces.is_empty() {
                last_resort = Some(name);
            }
        }

        let preference = offer.preference(order.wish());
        let mut large = Vec::new();
        for (name, place) in places.iter().filter(|(_, place)| place.hosts.len() >= wanted) {
            large.push((preference.count_meant(&place.hosts, wanted), name, place));
        }
        large.sort_by_key(|(meant, _, place)| Reverse((*meant, place.hosts.len())));
        let mut best = None;
        for (meant, name, place) in &large {
            // Asking the rules is costly, so this stops at the first place that is too small to win.
            if best.is_some_and(|(rank, _)| rank >= (*meant, (true, true, place.hosts.len()))) {
                break;
            }
            let room = room(cache, &offer, order, place).await;
            let rank = (*meant, room.rank(wanted));
            if room.total() >= wanted && best.is_none_or(|(best, _)| rank > best) {
                best = Some((rank, *name));
            }
        }
        order.location.value = best.map(|(_, name)| name).or(last_resort).cloned();
        let is_awaited = large.iter().any(|(_, _, place)| place.lacks(cache).next().is_some());
        if order.location.value.is_none() && (size > order.count || is_awaited) {
            let key = order.location.key.escape_default();
            let beside = if is_awaited { ", beside what other placement groups still lack" } else { "" };
            let why = format!(
                "no `{key}` has room for {wanted} instances of this type{beside}: wait for hosts, or state a smaller size"
            );
            let remark = self.reservation_remark(cache, order.tenant.as_str(), &order.types, &outlook).await;
            let why = with_remark(&why, remark);
            return Err(
                field_error(OpError::FailedPrecondition, "placement_group_size", why).because(Reason::NoCapacity)
            );
        }
        Ok(())
    }

    /// Sends an order that could go anywhere to the rack of the server that it replaces, if that has room now or soon.
    async fn return_to_former_rack(
        &self,
        cache: &SiteCache,
        order: &mut Order,
        request: &CreateServersRequest,
        outlook: &Outlook,
    ) -> Result<(), DetailedError> {
        if request.replaces.is_empty() || !order.location.key.is_empty() {
            return Ok(());
        }
        let former = self.former_host(cache, order, request).await?;
        let Some(rack) = former.and_then(|record| record.host.rack.clone()) else { return Ok(()) };
        let outlook = outlook.soon();
        order.location = Location { key: RACK.to_owned(), value: Some(rack.clone()) };
        let offer = self.offer(cache, order.tenant.as_str(), &outlook).await;
        let place = possible_places(cache, order, &outlook).await?.remove(&rack).unwrap_or_default();
        let room = room(cache, &offer, order, &place).await;
        if room.free + room.coming < order.count {
            order.location = Location::default();
        }
        Ok(())
    }

    /// Returns the host of a released server of the request's placement group, or else of the one that it replaces.
    async fn former_host(
        &self,
        cache: &SiteCache,
        order: &Order,
        request: &CreateServersRequest,
    ) -> Result<Option<Arc<HostRecord>>, DetailedError> {
        let is_of_group = |record: &Arc<HostRecord>| {
            let group = record.instance.as_ref().and_then(|instance| label(instance, PLACEMENT_GROUP));
            group == Some(&request.placement_group)
        };
        let released_at = |record: &Arc<HostRecord>| record.instance.as_ref().map(|one| one.deletion_requested_at);
        if let Some(record) = hosts_of(cache, &order.tenant).into_iter().filter(is_of_group).max_by_key(released_at) {
            return Ok(Some(record));
        }
        if request.replaces.is_empty() {
            return Ok(None);
        }
        let id: InstanceId = request.replaces.parse().map_err(|error| invalid_field("replaces", error))?;
        let is_replaced = |record: &Arc<HostRecord>| record.instance.as_ref().is_some_and(|instance| instance.id == id);
        if let Some(being_released) = hosts_of(cache, &order.tenant).into_iter().find(is_replaced) {
            return Ok(Some(being_released));
        }
        let last = self.store.read().await?.released_instances(&[id], Timestamp::default()).await?.pop();
        Ok(last.filter(|last| order.tenant.is(tenant_in(&last.config))).and_then(|last| cache.host(&last.host)))
    }
}

impl Place {
    /// Returns the tenant of each group that lacks servers, with their number. No group counts on more than its quota.
    fn lacks<'a>(&'a self, cache: &'a SiteCache) -> impl Iterator<Item = (&'a str, u32)> + Send + 'a {
        self.groups.iter().filter_map(move |((tenant, _), group)| {
            let instance_type = host_type(self.hosts.first()?);
            let quota = cache.tenants.get(tenant).pop().and_then(|tenant| tenant.limit(instance_type));
            let lack = group.size?.min(quota.unwrap_or(u32::MAX)).saturating_sub(group.members);
            if lack > 0 { Some((tenant.as_str(), lack)) } else { None }
        })
    }
}

/// Counts the hosts of a place that are left for an order once the groups there are complete.
async fn room(cache: &SiteCache, offer: &Offer<'_>, order: &Order, place: &Place) -> Room {
    let mut offer = offer.clone();
    let mut hosts = place.hosts.clone();
    let any_config = Default::default();
    for (tenant, mut lack) in place.lacks(cache) {
        let wish = Wish { tenant, request: &any_config };
        hosts = offer.preference(wish).sorted(hosts.into_iter()).collect();
        hosts.retain(|record| {
            let is_taken = lack > 0 && matches!(offer.take(wish, record, Horizon::Soon), Verdict::Yes(_));
            lack -= u32::from(is_taken);
            !is_taken
        });
    }
    let mut room = Room::default();
    for record in &hosts {
        tokio::task::consume_budget().await;
        match offer.take(order.wish(), record, Horizon::Soon) {
            Verdict::Yes(Horizon::Soon) => room.coming += 1,
            Verdict::Yes(Horizon::Now) if record.reported_issue().is_some() => room.reported += 1,
            Verdict::Yes(Horizon::Now) => room.free += 1,
            Verdict::Withheld(_) | Verdict::No => {}
        }
    }
    room
}

/// Returns the racks, or the values of a label, that an order admits.
async fn possible_places(
    cache: &SiteCache,
    order: &Order,
    outlook: &Outlook,
) -> Result<BTreeMap<String, Place>, DetailedError> {
    let mut places = BTreeMap::<String, Place>::new();
    for record in cache.after("") {
        tokio::task::consume_budget().await;
        let Some(name) = order.location.value_of(&record) else { continue };
        let place = places.entry(name.to_owned()).or_default();
        if !order.fits(&record) {
            continue;
        }
        let Some(instance) = record.instance.as_ref().filter(|instance| outlook.keeps(instance)) else {
            place.hosts.push(record);
            continue;
        };
        if let Some(name) = label(instance, PLACEMENT_GROUP)
            && shared_key(label(instance, SAME).unwrap_or_default()) == order.location.key
        {
            let group = place.groups.entry((instance.tenant.clone(), name.to_owned())).or_default();
            group.members += 1;
            // A group shrinks as soon as one of its servers says so.
            group.size = group.size.into_iter().chain(placement_group_size(instance)).min();
        }
    }
    if places.is_empty() { Err(order.location.unknown()) } else { Ok(places) }
}
