//! Counts the hosts that servers could get now or soon, and chooses the rack of a new placement group by that.
//!
//! # Invariant
//!
//! A placement group settles only where there is room for its stated size. Nothing is reserved for its later servers.
//!
//! # The failure that it prevents
//!
//! When all servers of a cluster are replaced, their hosts are being wiped while the first successor is placed. By the
//! free hosts alone it would go to another rack, which may be too small for the rest, and which they could never leave.
//!
//! # Order of steps
//!
//! 1. Take the rack of the group's released servers, if it has room, counting the hosts that are on their way back.
//! 2. Otherwise take the roomiest of the racks that have enough free hosts now.
//! 3. Otherwise take the roomiest of those that will have enough.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fleet::{HostRecord, InstanceId, SiteCache};
use proto::{MachineId, tenants::CreateServersRequest};
use types::Timestamp;

use super::{
    labels::{PLACEMENT_GROUP, label},
    order::Order,
};
use crate::{
    ops::{
        context::Operations,
        detailed_error::{DetailedError, field_error, invalid_field},
        error::OpError,
        instances::{
            held_release::{is_release_held, is_stuck},
            lookup::tenant_in,
            placement::is_built_for,
        },
        reason::Reason,
        tenants::capacity::hosts_of,
        vacancies::host_type,
    },
    rule_packs::{Availability, Blocker, is_reserved_against},
    status::{
        dpu_health::{has_faulty_dpu, silent_dpus},
        power::is_stopped,
    },
};

/// The hosts of instances that their tenant is about to release.
pub(super) type Leaving = BTreeSet<MachineId>;

/// The hosts of one rack that an order could get.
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
    /// Settles the location of an order that begins a placement group. Any other order stays as it is.
    pub(super) async fn settle_placement_group(
        &self,
        cache: &SiteCache,
        order: &mut Order,
        request: &CreateServersRequest,
        leaving: &Leaving,
    ) -> Result<(), DetailedError> {
        let size = request.placement_group_size as usize;
        if request.placement_group.is_empty() && size > 0 {
            return Err(invalid_field("placement_group_size", "needs `placement_group`"));
        }
        if request.placement_group.is_empty() || order.host.is_some() || order.location.value.is_some() {
            return Ok(());
        }
        let wanted = size.max(order.count);
        let racks = possible_hosts(cache, order, leaving).await?;
        if let Some(former) = self.former_host(cache, order, request).await?
            && let Some((rack, hosts)) = racks.iter().find(|(rack, _)| order.location.value_of(&former) == Some(rack))
            && self.room(cache, order, hosts, leaving, wanted).await.total() >= wanted
        {
            order.location.value = Some(rack.clone());
            return Ok(());
        }

        let mut best: Option<(&String, Room)> = None;
        for (rack, hosts) in &racks {
            // Asking the rules is costly, so this stops at the first rack that is too small to win.
            let cannot_win = best.is_some_and(|(_, room)| room.rank(wanted) >= (true, true, hosts.len()));
            if hosts.len() < wanted || cannot_win {
                break;
            }
            let room = self.room(cache, order, hosts, leaving, hosts.len()).await;
            if room.total() >= wanted && best.is_none_or(|(_, best)| room.rank(wanted) > best.rank(wanted)) {
                best = Some((rack, room));
            }
        }
        order.location.value = best.map(|(rack, _)| rack.clone());
        if best.is_none() && size > order.count {
            let why =
                format!("no `{}` has room for {size} instances of this type", order.location.key.escape_default());
            return Err(
                field_error(OpError::FailedPrecondition, "placement_group_size", why).because(Reason::NoCapacity)
            );
        }
        Ok(())
    }

    /// Returns true if one place that an order admits has `wanted` hosts for it, now or soon.
    pub(super) async fn has_room(
        &self,
        cache: &SiteCache,
        order: &Order,
        leaving: &Leaving,
        wanted: usize,
    ) -> Result<bool, DetailedError> {
        for (_, hosts) in possible_hosts(cache, order, leaving).await? {
            if hosts.len() >= wanted && self.room(cache, order, &hosts, leaving, wanted).await.total() >= wanted {
                return Ok(true);
            }
        }
        Ok(false)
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
        let last = self.store.read().await?.released_instances(&[id], Timestamp::default()).await?.pop();
        Ok(last.filter(|last| order.tenant.is(tenant_in(&last.config))).and_then(|last| cache.host(&last.host)))
    }

    /// Counts the hosts of one rack, until `limit` are found.
    async fn room(
        &self,
        cache: &SiteCache,
        order: &Order,
        hosts: &[Arc<HostRecord>],
        leaving: &Leaving,
        limit: usize,
    ) -> Room {
        let mut room = Room::default();
        for stored in hosts {
            tokio::task::consume_budget().await;
            let Some(record) = cache.current(&stored.host.id) else { continue };
            let is_reported = record.reported_issue().is_some();
            match self.availability_of(cache, &record, order) {
                Some(Availability::Free) if is_reported => room.reported += 1,
                Some(Availability::Free) => room.free += 1,
                Some(unavailable) if !is_reported && self.is_coming(&record, &unavailable, order, leaving) => {
                    room.coming += 1
                }
                _ => {}
            }
            if room.total() == limit {
                break;
            }
        }
        room
    }

    /// Returns true if nothing is known that would keep a host from becoming free by itself.
    fn is_coming(&self, record: &HostRecord, unavailable: &Availability, order: &Order, leaving: &Leaving) -> bool {
        let now = Timestamp::now();
        let rules = self.queries.rules_of(record);
        if is_reserved_against(record, &order.tenant) || record.is_quarantined() {
            return false;
        }
        match (&record.instance, unavailable) {
            (Some(instance), _) if instance.deletion_requested_at.is_some() => {
                !is_release_held(record, &self.queries, now)
            }
            (Some(_), _) => {
                let is_lost = silent_dpus(record, &rules, now) > 0 && !is_stopped(record, &rules);
                leaving.contains(&record.host.id) && !has_faulty_dpu(record, &rules) && !is_lost
            }
            (None, Availability::Busy(_)) => {
                !is_stuck(record, &self.queries, now) && !rules.is_ending(&record.life.state)
            }
            (None, Availability::Unallocatable(Blocker::Alert(alert, _))) => rules.purposes().is_settling(&alert.id),
            (None, _) => false,
        }
    }
}

/// Returns the hosts that could serve an order and that no tenant keeps, by rack or label, the largest group first.
async fn possible_hosts(
    cache: &SiteCache,
    order: &Order,
    leaving: &Leaving,
) -> Result<Vec<(String, Vec<Arc<HostRecord>>)>, DetailedError> {
    let mut racks = BTreeMap::<String, Vec<Arc<HostRecord>>>::new();
    let mut is_known = order.location.key.is_empty();
    for record in cache.after("") {
        tokio::task::consume_budget().await;
        let Some(rack) = order.location.value_of(&record) else { continue };
        if !order.location.admits(&record) {
            continue;
        }
        is_known = true;
        let is_kept = record.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_none());
        let fits = order.types.contains(host_type(&record)) && is_built_for(&record, &order.template);
        if fits && (!is_kept || leaving.contains(&record.host.id)) {
            racks.entry(rack.to_owned()).or_default().push(record);
        }
    }
    if !is_known {
        return Err(order.location.unknown());
    }
    let mut racks = Vec::from_iter(racks);
    racks.sort_by_key(|(_, hosts)| Reverse(hosts.len()));
    Ok(racks)
}
