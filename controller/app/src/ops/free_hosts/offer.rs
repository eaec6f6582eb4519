//! Says which free hosts a tenant may take, and in which order.

use std::{collections::BTreeSet, sync::Arc};

use fleet::{HostRecord, Instance, Reservation, SiteCache, TenantName, Used, hardware::HardwareSummary};
use proto::forge::{self, instance_operating_system_config::Variant};
use types::Timestamp;

use super::{
    ledger::{Hosts, Ledger},
    outlook::Outlook,
};
use crate::{
    ops::{
        context::Operations,
        infiniband::has_ports_for,
        vacancies::{Horizon, Pool, host_type, rack_of},
    },
    rule_packs::{Availability, is_reserved_against},
};

/// What a tenant asks of a host.
#[derive(Clone, Copy)]
pub(in crate::ops) struct Wish<'a> {
    /// It is empty if the request names no tenant.
    pub(in crate::ops) tenant: &'a str,
    pub(in crate::ops) request: &'a forge::InstanceAllocationRequest,
}

/// Says whether a tenant can get a host.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::ops) enum Verdict {
    /// It can, now or once the site has finished its work on the host.
    Yes(Horizon),
    /// The host has no instance, but something keeps it from this tenant. Many hosts can have the same cause.
    Withheld(String),
    /// The host is rented or in work, or lacks the InfiniBand ports.
    No,
}

/// The free hosts of a site, as one request finds them. Each host that it takes changes what is left for the next.
#[derive(Clone)]
pub(in crate::ops) struct Offer<'a> {
    ops: &'a Operations,
    site: &'a SiteCache,
    outlook: &'a Outlook,
    ledger: Ledger,
    /// These tenants can get no further open host of this type in this rack.
    used_up: BTreeSet<[String; 3]>,
}

impl Operations {
    /// Returns the offer for the requests of a tenant, or of several if `tenant` is empty. It counts the site's free hosts
    /// only if another tenant's reservation needs some.
    pub(in crate::ops) async fn offer<'a>(
        &'a self,
        site: &'a SiteCache,
        tenant: &str,
        outlook: &'a Outlook,
    ) -> Offer<'a> {
        let mut ledger = ledger_with_rentals(site, site.reservations.all(), outlook);
        if ledger.covers().any(|(reservation, cover)| reservation.tenant != tenant && cover.missing > 0) {
            for record in site.after("") {
                tokio::task::consume_budget().await;
                let may_be_free = record.instance.is_none() || outlook.horizon == Horizon::Soon;
                if may_be_free
                    && ledger.has_type(host_type(&record))
                    && let Some(pool) = self.use_of(site, &record, outlook).pool(outlook.horizon)
                {
                    ledger.add_free(pool, one_host(&record));
                }
            }
        }
        Offer { ops: self, site, outlook, ledger, used_up: BTreeSet::new() }
    }

    /// Says how reservations bear on a tenant's request for hosts of these types that was refused. It counts the hosts that
    /// are on their way as free, and names no other tenant.
    pub(in crate::ops) async fn reservation_remark(
        &self,
        site: &SiteCache,
        tenant: &str,
        types: &BTreeSet<String>,
        outlook: &Outlook,
    ) -> Option<String> {
        if !site.reservations.all().iter().any(|one| types.contains(&one.instance_type)) {
            return None;
        }
        let mut awaited = Vec::new();
        if outlook.horizon == Horizon::Now && site.reservations.all().iter().any(|one| one.tenant == tenant) {
            let present = self.offer(site, "", outlook).await;
            let unmet = present.ledger.covers().filter(|(_, cover)| cover.missing > 0);
            awaited.extend(unmet.map(|(one, _)| one.name.clone()));
        }
        let outlook = outlook.soon();
        let offer = self.offer(site, "", &outlook).await;
        let covers = offer.ledger.covers().filter(|(one, _)| types.contains(&one.instance_type));
        let (own, others): (Vec<_>, Vec<_>) = covers.partition(|(one, _)| one.tenant == tenant);
        if let Some((Reservation { name, hosts, .. }, cover)) = own.iter().find(|(_, cover)| cover.missing > 0) {
            Some(format!("the site lacks {} of the {hosts} hosts of the reservation `{name}`", cover.missing))
        } else if let Some((Reservation { name, .. }, _)) = own.iter().find(|(one, _)| awaited.contains(&one.name)) {
            Some(format!("hosts of the reservation `{name}` are on their way, so ask again later"))
        } else if others.iter().any(|(_, cover)| cover.missing > 0) {
            Some("other tenants' reservations lack hosts, and get those that become free first".to_owned())
        } else if others.iter().any(|(_, cover)| cover.held > 0) {
            Some("other tenants have reserved hosts that are free, or will be".to_owned())
        } else {
            None
        }
    }
}

/// Returns the reservations that have not ended, with the instances that count for them, and without free hosts.
pub(super) fn ledger_with_rentals(
    site: &SiteCache,
    mut reservations: Vec<Arc<Reservation>>,
    outlook: &Outlook,
) -> Ledger {
    let now = Timestamp::now();
    reservations.retain(|reservation| !reservation.has_ended(now));
    let tenants = BTreeSet::from_iter(reservations.iter().map(|reservation| reservation.tenant.clone()));
    let mut ledger = Ledger::new(reservations);
    for tenant in &tenants {
        for record in site.hosts_using(Used::Tenant(tenant)) {
            if record.instance.as_ref().is_some_and(|instance| instance.tenant == *tenant && outlook.keeps(instance)) {
                ledger.add_rented(tenant, one_host(&record));
            }
        }
    }
    ledger
}

fn is_in_placement_group(instance: &Instance) -> bool {
    instance.metadata.labels.iter().any(|label| label.key == Instance::PLACEMENT_GROUP_LABEL)
}

fn one_host(record: &HostRecord) -> Hosts<'_> {
    Hosts { instance_type: host_type(record), rack: rack_of(record), count: 1 }
}

impl<'a> Offer<'a> {
    /// Says whether a tenant can get a host within a horizon. If it can, the host counts as taken from now on.
    pub(in crate::ops) fn take(&mut self, wish: Wish<'_>, stored: &Arc<HostRecord>, horizon: Horizon) -> Verdict {
        let verdict = self.ask(wish, stored, horizon);
        if matches!(verdict, Verdict::Yes(_)) {
            self.note_taken(wish.tenant, stored);
        }
        verdict
    }

    /// Works like [`Self::take`], but takes nothing.
    pub(in crate::ops) fn ask(&mut self, wish: Wish<'_>, stored: &Arc<HostRecord>, horizon: Horizon) -> Verdict {
        if !has_ports_for(stored, self.ops.queries.switches(), wish.request.config.as_ref()) {
            return Verdict::No;
        }
        if self.is_needed_by_others(wish.tenant, stored) {
            return Verdict::Withheld("needed for a reservation".to_owned());
        }
        let Some(record) = self.site.current(&stored.host.id) else { return Verdict::No };
        let tenant = TenantName::from_optional(wish.tenant);
        let is_for_another = tenant.as_ref().is_some_and(|tenant| is_reserved_against(&record, tenant));
        let may_come = horizon == Horizon::Soon && !is_for_another;
        match self.ops.queries.availability_for(&record, tenant.as_ref(), wish.request.allow_unhealthy_machine) {
            Availability::Free => Verdict::Yes(Horizon::Now),
            unavailable if may_come && self.ops.is_coming(&record, &unavailable, self.outlook) => {
                Verdict::Yes(Horizon::Soon)
            }
            Availability::Unallocatable(blocker) => Verdict::Withheld(blocker.cause()),
            Availability::Busy(_) => Verdict::No,
        }
    }

    /// Returns true if another tenant's reservation would hold fewer hosts once this tenant has taken the host.
    pub(in crate::ops) fn is_needed_by_others(&mut self, tenant: &str, stored: &Arc<HostRecord>) -> bool {
        if self.pool_of(stored) != Some(Pool::Open) {
            return false;
        }
        let key = [tenant, host_type(stored), rack_of(stored)].map(str::to_owned);
        if !self.used_up.contains(&key) && self.ledger.allows(tenant, one_host(stored)) {
            return false;
        }
        self.used_up.insert(key);
        true
    }

    pub(in crate::ops) fn note_taken(&mut self, tenant: &str, stored: &Arc<HostRecord>) {
        let pool = self.pool_of(stored).unwrap_or(Pool::Apart);
        self.ledger.rent(tenant, &pool, one_host(stored));
    }

    /// Returns `None` for a host that is not free, or whose type nobody has reserved.
    fn pool_of(&self, stored: &Arc<HostRecord>) -> Option<Pool> {
        if !self.ledger.has_type(host_type(stored)) {
            return None;
        }
        self.ops.use_of(self.site, stored, self.outlook).pool(self.outlook.horizon).cloned()
    }

    /// Returns the order in which a request takes hosts.
    pub(in crate::ops) fn preference(&self, wish: Wish<'_>) -> Preference<'a> {
        let os = wish.request.config.as_ref().and_then(|config| config.os.as_ref());
        Preference {
            ops: self.ops,
            tenant: wish.tenant.to_owned(),
            has_image: matches!(os.and_then(|os| os.variant.as_ref()), Some(Variant::Image(_))),
            has_labelled_hosts: self.site.has_labelled_vacancy(wish.tenant),
            awaited_racks: self.ledger.awaited_racks(wish.tenant),
            racks_of_other_groups: self.racks_of_other_groups(wish.tenant),
        }
    }

    /// Returns the types and the racks of the placement groups of other tenants that still await reserved hosts. Such a
    /// reservation may name no rack, but the successors in a group can use no other than the group's.
    fn racks_of_other_groups(&self, tenant: &str) -> BTreeSet<(String, String)> {
        let unmet = self.ledger.covers().filter(|(one, cover)| one.tenant != tenant && cover.rented < one.hosts);
        let mut racks = BTreeSet::new();
        for other in BTreeSet::from_iter(unmet.map(|(one, _)| &one.tenant)) {
            for record in self.site.hosts_using(Used::Tenant(other)) {
                if record.instance.as_ref().is_some_and(is_in_placement_group) {
                    racks.insert((host_type(&record).to_owned(), rack_of(&record).to_owned()));
                }
            }
        }
        racks
    }
}

/// The order in which a request takes hosts.
pub(in crate::ops) struct Preference<'a> {
    ops: &'a Operations,
    tenant: String,
    has_image: bool,
    has_labelled_hosts: bool,
    /// The tenant has reserved more hosts of these types in these racks than it rents.
    awaited_racks: Vec<(String, String)>,
    /// Another tenant's placement group may need the hosts of these types in these racks.
    racks_of_other_groups: BTreeSet<(String, String)>,
}

/// The least rank comes first, and an earlier field weighs more than all later ones.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// A tenant has given the host back as broken.
    is_reported: bool,
    /// The usual images do not boot from any of its disks.
    suits_no_image: bool,
    claim: Claim,
    /// Another tenant's placement group may need it.
    is_beside_other_group: bool,
    /// A rollout is on trial on it.
    is_unproven: bool,
}

/// Says by what a host is meant for the tenant.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    Label,
    ReservedRack,
    #[default]
    Nothing,
}

impl Preference<'_> {
    /// Returns how many of these hosts are labelled for the tenant, or stand in a rack in which it awaits hosts, up to `limit`.
    pub(in crate::ops) fn count_meant(&self, hosts: &[Arc<HostRecord>], limit: usize) -> usize {
        if self.best_claim() == Claim::Nothing {
            return 0;
        }
        hosts.iter().filter(|record| self.claim(record) != Claim::Nothing).take(limit).count()
    }

    /// Returns the hosts in their order, and those of equal rank as they come. It reads no further than it has to, because
    /// a search mostly ends at one of the first.
    pub(in crate::ops) fn sorted<'s>(
        &'s self,
        hosts: impl Iterator<Item = Arc<HostRecord>> + Send + 's,
    ) -> Box<dyn Iterator<Item = Arc<HostRecord>> + Send + 's> {
        let best = Rank { claim: self.best_claim(), ..Rank::default() };
        let mut unread = hosts.fuse();
        let mut later = Vec::new();
        let mut rest = None;
        Box::new(std::iter::from_fn(move || {
            for record in unread.by_ref() {
                let rank = self.rank(&record);
                if rank <= best {
                    return Some(record);
                }
                later.push((rank, record));
            }
            let rest = rest.get_or_insert_with(|| {
                later.sort_by_key(|(rank, _)| *rank);
                std::mem::take(&mut later).into_iter()
            });
            rest.next().map(|(_, record)| record)
        }))
    }

    fn best_claim(&self) -> Claim {
        if self.has_labelled_hosts {
            Claim::Label
        } else if self.awaited_racks.is_empty() {
            Claim::Nothing
        } else {
            Claim::ReservedRack
        }
    }

    fn claim(&self, record: &HostRecord) -> Claim {
        let is_awaited = |(of_type, rack): &(String, String)| of_type == host_type(record) && rack == rack_of(record);
        if record.host.reserved_for() == Some(&self.tenant) {
            Claim::Label
        } else if self.awaited_racks.iter().any(is_awaited) {
            Claim::ReservedRack
        } else {
            Claim::Nothing
        }
    }

    fn rank(&self, record: &HostRecord) -> Rank {
        let has_host = |(of_type, rack): &(String, String)| of_type == host_type(record) && rack == rack_of(record);
        Rank {
            is_reported: record.reported_issue().is_some(),
            suits_no_image: self.has_image && HardwareSummary::cached(record).only_4k_sectors,
            claim: self.claim(record),
            is_beside_other_group: self.racks_of_other_groups.iter().any(has_host),
            is_unproven: self.ops.has_unproven_config(record),
        }
    }
}
