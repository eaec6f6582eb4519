//! Counts the site's hosts: for a tenant who wants some, for the operator who sells them, and for each reservation.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use fleet::{Reservation, SiteCache, TenantName};
use proto::tenants::{self, InstanceType, RackCapacity};
use types::Timestamp;

use super::{
    ledger::{Hosts, Ledger},
    offer::ledger_with_rentals,
    outlook::Outlook,
};
use crate::{
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::OpError,
        vacancies::{Horizon, HostUse, OfType, Pool, Vacancies, Vacancy, host_type, is_vacant, rack_of},
    },
    rule_packs::Availability,
};

/// A count is used again for this many times as long as it took, so that callers cannot keep a core busy.
const REUSE: u32 = 20;
/// A count that takes less is not worth keeping.
const CHEAP: Duration = Duration::from_millis(50);
/// The count of a smaller site takes long only on a busy machine, so it is never kept.
const MANY_HOSTS: usize = 100;

impl Operations {
    /// Returns the site's hosts by type and rack.
    pub async fn capacity_report(&self, caller: &Caller) -> Result<Vec<RackCapacity>, OpError> {
        caller.require(Permission::Read)?;
        let site = self.store.cached().await?;
        let counted = self.vacancies(&site).await;
        let ledger = ledger_of(&site, &counted, Horizon::Now);
        Ok(counted.types.iter().flat_map(|(name, of_type)| capacity_of_type(name, of_type, &ledger)).collect())
    }

    /// Returns the types by name, with the hosts that a tenant can get, or any tenant without a claim. They have no quotas.
    pub(in crate::ops) async fn types_on_offer(
        &self,
        site: &SiteCache,
        tenant: Option<&TenantName>,
    ) -> Vec<InstanceType> {
        let counted = self.vacancies(site).await;
        let ledger = ledger_of(site, &counted, Horizon::Now);
        let mut restricted = BTreeMap::<String, BTreeMap<String, u32>>::new();
        for record in counted.restricted.iter().filter_map(|host| site.current(host)) {
            tokio::task::consume_budget().await;
            if is_vacant(&record) && self.queries.availability_for(&record, tenant, false) == Availability::Free {
                let racks = restricted.entry(host_type(&record).to_owned()).or_default();
                *racks.entry(rack_of(&record).to_owned()).or_default() += 1;
            }
        }
        let offered = |(name, of_type): (&String, &OfType)| {
            let also_free = restricted.remove(name).unwrap_or_default();
            type_on_offer(name, of_type, also_free, &ledger, tenant.map(TenantName::as_str))
        };
        counted.types.iter().map(offered).collect()
    }

    /// Returns all reservations by name, each with its cover.
    pub(in crate::ops) async fn covered_reservations(&self, site: &SiteCache) -> Vec<tenants::Reservation> {
        let stored = site.reservations.all();
        if stored.is_empty() {
            return Vec::new();
        }
        let counted = self.vacancies(site).await;
        let covers = |horizon| {
            let ledger = ledger_of(site, &counted, horizon);
            BTreeMap::from_iter(ledger.covers().map(|(reservation, cover)| (reservation.name.clone(), cover)))
        };
        let present = covers(Horizon::Now);
        let future = covers(Horizon::Soon);
        let mut shown = Vec::new();
        for reservation in stored {
            let cover = present.get(&reservation.name).copied().unwrap_or_default();
            // An older reservation can take hosts from this one when its rack gets some back.
            let missing = future.get(&reservation.name).map_or(0, |soon| soon.missing.min(cover.missing));
            let state = match missing {
                _ if reservation.has_ended(Timestamp::now()) => "ended",
                0 => "covered",
                _ => "short",
            };
            shown.push(tenants::Reservation {
                name: reservation.name.clone(),
                tenant: reservation.tenant.clone(),
                r#type: reservation.instance_type.clone(),
                count: reservation.hosts,
                rack: reservation.rack.clone().unwrap_or_default(),
                ends_at: reservation.ends_at.map(|at| at.to_string()).unwrap_or_default(),
                created_at: reservation.created_at.to_string(),
                state: state.to_owned(),
                rented: cover.rented,
                held: cover.labelled + cover.held,
                coming: cover.missing - missing,
                missing,
            });
        }
        shown
    }

    /// Returns the reservations to store for one that is new or has changed. All first secure what covers them now, so
    /// that the change takes no host from any.
    pub(in crate::ops) async fn reservations_to_store(
        &self,
        site: &SiteCache,
        mut changed: Reservation,
    ) -> Vec<Arc<Reservation>> {
        self.forget_count().await;
        let counted = self.vacancies(site).await;
        let mut all = secured(site, site.reservations.all(), &counted);
        changed.secured = all.iter().find(|before| before.name == changed.name).map_or(0, |before| before.secured);
        all.retain(|other| other.name != changed.name);
        all.push(Arc::new(changed));
        let mut all = secured(site, all, &counted);
        all.retain(|one| !site.reservations.get(&one.name).contains(one));
        all
    }

    /// Has the next report count the hosts again, also on a site that is large enough to keep its last count.
    pub(in crate::ops) async fn forget_count(&self) {
        *self.capacity.lock().await = None;
    }

    async fn vacancies(&self, site: &SiteCache) -> Vacancies {
        let mut last = self.capacity.lock().await;
        if let Some((_, counted)) = last.as_ref().filter(|(until, _)| Instant::now() < *until) {
            return counted.clone();
        }
        let began = Instant::now();
        let outlook = Outlook::default();
        let mut counted = Vacancies::default();
        let mut hosts = 0;
        for record in site.after("") {
            hosts += 1;
            tokio::task::consume_budget().await;
            let host_use = self.use_of(site, &record, &outlook);
            let may_be_restricted = matches!(host_use, HostUse::Free(Pool::Apart) | HostUse::OutOfService);
            if may_be_restricted && self.vacancy(site, &record) == Vacancy::Restricted {
                counted.restricted.push(record.host.id.clone());
            }
            counted.add(&record, host_use);
        }
        let took = began.elapsed();
        *last = None;
        if hosts >= MANY_HOSTS && took > CHEAP {
            *last = Some((Instant::now() + took * REUSE, counted.clone()));
        }
        counted
    }
}

fn ledger_of(site: &SiteCache, counted: &Vacancies, horizon: Horizon) -> Ledger {
    ledger_for(site, site.reservations.all(), counted, horizon)
}

/// Returns the reservations that have not ended, each having secured at least what the site can cover of it.
fn secured(site: &SiteCache, reservations: Vec<Arc<Reservation>>, counted: &Vacancies) -> Vec<Arc<Reservation>> {
    let ledger = ledger_for(site, reservations, counted, Horizon::Soon);
    let mut all = Vec::new();
    for (reservation, cover) in ledger.covers() {
        let mut reservation = reservation.clone();
        reservation.secured = reservation.secured.clamp(reservation.hosts - cover.missing, reservation.hosts);
        all.push(Arc::new(reservation));
    }
    all
}

fn ledger_for(site: &SiteCache, reservations: Vec<Arc<Reservation>>, counted: &Vacancies, horizon: Horizon) -> Ledger {
    let mut ledger = ledger_with_rentals(site, reservations, &Outlook::default());
    for (instance_type, of_type) in &counted.types {
        for (rack, uses) in &of_type.racks {
            for (host_use, count) in uses {
                if let Some(pool) = host_use.pool(horizon) {
                    ledger.add_free(pool, Hosts { instance_type, rack, count: *count });
                }
            }
        }
    }
    ledger
}

/// `in_racks` has the free hosts of which only the rules could say whether the tenant can get them.
fn type_on_offer(
    instance_type: &str,
    of_type: &OfType,
    mut in_racks: BTreeMap<String, u32>,
    ledger: &Ledger,
    tenant: Option<&str>,
) -> InstanceType {
    let is_meant = |owner: &str| tenant.is_none_or(|tenant| tenant == owner);
    let asker = tenant.unwrap_or_default();
    let mut free: u32 = in_racks.values().sum();
    let covers = ledger.covers().filter(|(one, _)| one.instance_type == instance_type && is_meant(&one.tenant));
    let mut reserved: u32 = covers.map(|(_, cover)| cover.held).sum();
    // A tenant takes the hosts of its reserved racks first, and so leaves the most for itself elsewhere.
    let awaited = ledger.awaited_racks(asker);
    let mut racks = Vec::from_iter(&of_type.racks);
    racks.sort_by_key(|(rack, _)| !awaited.iter().any(|(_, own)| own == *rack));
    let mut left = ledger.clone();
    for (rack, uses) in racks {
        let in_rack = in_racks.entry(rack.clone()).or_default();
        for (host_use, count) in uses {
            let hosts = Hosts { instance_type, rack, count: *count };
            match host_use {
                HostUse::Free(Pool::Open) => {
                    *in_rack += ledger.most(asker, hosts);
                    let taken = left.most(asker, hosts);
                    left.rent(asker, &Pool::Open, Hosts { count: taken, ..hosts });
                    free += taken;
                }
                HostUse::Free(Pool::Labelled(owner)) if is_meant(owner) => {
                    reserved += count;
                    if tenant.is_some() {
                        *in_rack += count;
                        free += count;
                    }
                }
                _ => {}
            }
        }
    }
    in_racks.remove("");
    InstanceType {
        name: instance_type.to_owned(),
        gpus: of_type.gpus.unwrap_or_default(),
        free,
        largest_in_rack: in_racks.into_values().max().unwrap_or_default(),
        quota_left: None,
        reserved,
    }
}

/// Returns one row for each rack. A reservation without a rack is shown in the racks that have the fewest open hosts, so
/// that the fullest rack shows how many a tenant can get together.
fn capacity_of_type(instance_type: &str, of_type: &OfType, ledger: &Ledger) -> Vec<RackCapacity> {
    let mut held = BTreeMap::<Option<&str>, u32>::new();
    for (reservation, cover) in ledger.covers().filter(|(one, _)| one.instance_type == instance_type) {
        *held.entry(reservation.rack.as_deref()).or_default() += cover.held;
    }
    // Each row comes with its open hosts that no reservation for this rack holds.
    let mut rows = Vec::new();
    for (rack, uses) in &of_type.racks {
        let mut row = RackCapacity { r#type: instance_type.to_owned(), rack: rack.clone(), ..Default::default() };
        let mut open = 0;
        for (host_use, count) in uses {
            row.hosts += count;
            match host_use {
                HostUse::Rented => row.rented += count,
                HostUse::Free(Pool::Open) => open += count,
                HostUse::Free(Pool::Labelled(_)) => row.reserved += count,
                HostUse::Free(Pool::Apart) => row.free += count,
                HostUse::Releasing(_) => row.releasing += count,
                HostUse::Busy(_) => row.busy += count,
                HostUse::OutOfService => row.out_of_service += count,
            }
        }
        let held_here = held.get(&Some(rack.as_str())).copied().unwrap_or_default();
        row.reserved += held_here;
        rows.push((open - held_here, row));
    }
    rows.sort_by_key(|(open, _)| *open);
    let mut held_anywhere = held.get(&None).copied().unwrap_or_default();
    for (open, row) in &mut rows {
        let held_here = held_anywhere.min(*open);
        held_anywhere -= held_here;
        row.reserved += held_here;
        row.free += *open - held_here;
    }
    rows.sort_by_cached_key(|(_, row)| fleet::natural_key(&row.rack));
    rows.into_iter().map(|(_, row)| row).collect()
}
