//! Shares the free hosts among reservations, by their number alone. Pure.
//!
//! # Order of steps
//!
//! 1. A tenant's instances count for its reservations, first for those that name their rack.
//! 2. So do the free hosts that are labelled for it.
//! 3. Open hosts are held for what the reservations have secured, the oldest reservation first. So a tenant gets back the
//!    host that it releases, although an older reservation is still waiting.
//! 4. Further ones are held for the rest, in the same order. If hosts are short, some reservation always gets them.

use std::{collections::BTreeMap, sync::Arc};

use fleet::Reservation;

use crate::ops::vacancies::Pool;

/// All racks that no reservation names count as this one.
const ELSEWHERE: &str = "";

/// Some hosts of one type in one rack.
#[derive(Debug, Clone, Copy)]
pub(super) struct Hosts<'a> {
    pub(super) instance_type: &'a str,
    pub(super) rack: &'a str,
    pub(super) count: u32,
}

/// How a reservation is covered. The four numbers add up to its size.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Cover {
    pub(super) rented: u32,
    pub(super) labelled: u32,
    /// So many open hosts are held for it.
    pub(super) held: u32,
    pub(super) missing: u32,
}

/// The reservations of a site with the hosts that can cover them. It has only the types that are reserved.
#[derive(Debug, Clone, Default)]
pub(super) struct Ledger(BTreeMap<Arc<str>, Account>);

/// Numbers of hosts by tenant and rack.
type OfTenants = BTreeMap<(Arc<str>, Arc<str>), u32>;

/// The part of a ledger for one type.
#[derive(Debug, Clone, Default)]
struct Account {
    /// The oldest comes first.
    reservations: Vec<Arc<Reservation>>,
    /// This has an entry for each rack that a reservation names, and one for [`ELSEWHERE`].
    open: BTreeMap<Arc<str>, u32>,
    rented: OfTenants,
    labelled: OfTenants,
}

impl Ledger {
    /// Returns a ledger without hosts.
    pub(super) fn new(mut reservations: Vec<Arc<Reservation>>) -> Self {
        reservations.sort_by(|one, other| (one.created_at, &one.name).cmp(&(other.created_at, &other.name)));
        let mut accounts = BTreeMap::<Arc<str>, Account>::new();
        for reservation in reservations {
            let account = accounts.entry(reservation.instance_type.as_str().into()).or_default();
            account.open.insert(ELSEWHERE.into(), 0);
            account.open.insert(reservation.rack.as_deref().unwrap_or(ELSEWHERE).into(), 0);
            account.reservations.push(reservation);
        }
        Self(accounts)
    }

    pub(super) fn has_type(&self, instance_type: &str) -> bool {
        self.0.contains_key(instance_type)
    }

    pub(super) fn add_rented(&mut self, tenant: &str, hosts: Hosts<'_>) {
        if let Some(account) = self.0.get_mut(hosts.instance_type) {
            account.rent(tenant, &Pool::Apart, hosts);
        }
    }

    pub(super) fn add_free(&mut self, pool: &Pool, hosts: Hosts<'_>) {
        if let Some(free) = self.0.get_mut(hosts.instance_type).and_then(|account| account.free(pool, hosts.rack)) {
            *free += hosts.count;
        }
    }

    /// Returns each reservation with its cover.
    pub(super) fn covers(&self) -> impl Iterator<Item = (&Reservation, Cover)> {
        self.0.values().flat_map(|account| account.reservations.iter().map(Arc::as_ref).zip(account.covers()))
    }

    /// Returns true if a tenant can rent these open hosts, and no other tenant's reservation then holds fewer.
    pub(super) fn allows(&self, tenant: &str, hosts: Hosts<'_>) -> bool {
        let Some(account) = self.0.get(hosts.instance_type) else { return true };
        let mut after = account.clone();
        after.rent(tenant, &Pool::Open, hosts);
        let mut changes = account.reservations.iter().zip(account.covers().into_iter().zip(after.covers()));
        changes.all(|(reservation, (before, after))| reservation.tenant == tenant || after.held >= before.held)
    }

    /// Returns how many of these open hosts a tenant can rent at most.
    pub(super) fn most(&self, tenant: &str, hosts: Hosts<'_>) -> u32 {
        if self.allows(tenant, hosts) {
            return hosts.count;
        }
        let counts = Vec::from_iter(1..hosts.count);
        let allowed = counts.partition_point(|count| self.allows(tenant, Hosts { count: *count, ..hosts }));
        u32::try_from(allowed).unwrap_or_default()
    }

    /// Notes that a tenant rents free hosts of a pool.
    pub(super) fn rent(&mut self, tenant: &str, pool: &Pool, hosts: Hosts<'_>) {
        if let Some(account) = self.0.get_mut(hosts.instance_type) {
            account.rent(tenant, pool, hosts);
        }
    }

    /// Returns the types and the racks in which a tenant has reserved more hosts than it rents.
    pub(super) fn awaited_racks(&self, tenant: &str) -> Vec<(String, String)> {
        let unmet = self.covers().filter(|(one, cover)| one.tenant == tenant && cover.rented < one.hosts);
        unmet.filter_map(|(one, _)| Some((one.instance_type.clone(), one.rack.clone()?))).collect()
    }
}

impl Account {
    /// Returns the name under which a rack is counted.
    fn place(&self, rack: &str) -> Arc<str> {
        self.open.get_key_value(rack).map_or_else(|| ELSEWHERE.into(), |(name, _)| Arc::clone(name))
    }

    /// Returns the number of free hosts of a pool in a rack, unless they can cover no reservation.
    fn free(&mut self, pool: &Pool, rack: &str) -> Option<&mut u32> {
        let place = self.place(rack);
        match pool {
            Pool::Open => self.open.get_mut(&place),
            Pool::Labelled(tenant) => Some(self.labelled.entry((tenant.as_str().into(), place)).or_default()),
            Pool::Apart => None,
        }
    }

    fn rent(&mut self, tenant: &str, pool: &Pool, hosts: Hosts<'_>) {
        if let Some(free) = self.free(pool, hosts.rack) {
            *free = free.saturating_sub(hosts.count);
        }
        let place = self.place(hosts.rack);
        *self.rented.entry((tenant.into(), place)).or_default() += hosts.count;
    }

    /// Returns the covers in the order of the reservations.
    fn covers(&self) -> Vec<Cover> {
        let mut covers = vec![Cover::default(); self.reservations.len()];
        let mut rented = self.rented.clone();
        let mut labelled = self.labelled.clone();
        for names_rack in [true, false] {
            for (reservation, cover) in self.reservations.iter().zip(&mut covers) {
                if reservation.rack.is_some() == names_rack {
                    cover.rented = draw(&mut rented, reservation, reservation.hosts);
                    cover.labelled = draw(&mut labelled, reservation, reservation.hosts - cover.rented);
                }
            }
        }
        let mut in_racks = self.open.clone();
        let mut in_all: u32 = in_racks.values().sum();
        for only_secured in [true, false] {
            for (reservation, cover) in self.reservations.iter().zip(&mut covers) {
                let wanted = if only_secured { reservation.secured.min(reservation.hosts) } else { reservation.hosts };
                let covered = cover.rented + cover.labelled + cover.held;
                let mut more = wanted.saturating_sub(covered).min(in_all);
                if let Some(in_rack) = reservation.rack.as_deref().and_then(|rack| in_racks.get_mut(rack)) {
                    more = more.min(*in_rack);
                    *in_rack -= more;
                }
                in_all -= more;
                cover.held += more;
                cover.missing = reservation.hosts - covered - more;
            }
        }
        covers
    }
}

/// Takes up to `wanted` of its tenant's hosts that fit a reservation, and returns their number.
fn draw(hosts: &mut OfTenants, reservation: &Reservation, wanted: u32) -> u32 {
    let first: (Arc<str>, Arc<str>) = (reservation.tenant.as_str().into(), ELSEWHERE.into());
    let own = hosts.range_mut(first..).take_while(|((tenant, _), _)| **tenant == reservation.tenant);
    let mut drawn = 0;
    for ((_, rack), count) in own {
        if reservation.rack.as_deref().is_none_or(|named| named == &**rack) {
            let more = (wanted - drawn).min(*count);
            *count -= more;
            drawn += more;
        }
    }
    drawn
}

#[cfg(test)]
mod tests {
    use types::Timestamp;

    use super::*;

    fn in_rack(rack: &str, count: u32) -> Hosts<'_> {
        Hosts { instance_type: "gpu", rack, count }
    }

    /// The reservations are a tenant, a count and a rack, the oldest first.
    fn ledger(reservations: &[(&str, u32, Option<&str>)], open: &[(&str, u32)]) -> Ledger {
        let mut all = Vec::new();
        for (age, (tenant, hosts, rack)) in (1..).zip(reservations) {
            let created_at = Timestamp::from_micros(age);
            let mut one = Reservation::new(String::new(), (*tenant).into(), "gpu".into(), *hosts, created_at);
            one.rack = rack.map(str::to_owned);
            all.push(Arc::new(one));
        }
        let mut ledger = Ledger::new(all);
        for (rack, count) in open {
            ledger.add_free(&Pool::Open, in_rack(rack, *count));
        }
        ledger
    }

    #[test]
    fn a_stranger_gets_what_no_reservation_needs() {
        let ledger = ledger(&[("a", 2, Some("r1")), ("b", 2, None)], &[("r1", 3), ("r2", 4)]);
        assert_eq!(ledger.most("c", in_rack("r1", 3)), 1);
        assert_eq!(ledger.most("c", in_rack("r2", 4)), 3);
        assert_eq!(ledger.most("a", in_rack("r1", 3)), 3);
    }

    #[test]
    fn the_older_reservation_gets_scarce_hosts_and_none_is_left_idle() {
        let mut ledger = ledger(&[("a", 2, None), ("b", 2, None)], &[("r1", 3)]);
        assert_eq!(Vec::from_iter(ledger.covers().map(|(_, cover)| cover.missing)), [0, 1]);
        assert_eq!(ledger.most("b", in_rack("r1", 3)), 1);
        ledger.rent("b", &Pool::Open, in_rack("r1", 1));
        assert_eq!(ledger.most("a", in_rack("r1", 2)), 2);
    }

    #[test]
    fn a_reservation_in_one_rack_is_no_right_to_the_hosts_of_another() {
        let ledger = ledger(&[("a", 2, Some("r1")), ("b", 1, None)], &[("r1", 2), ("r2", 1)]);
        assert!(!ledger.allows("a", in_rack("r2", 1)));
        assert!(!ledger.allows("b", in_rack("r1", 1)));
    }

    #[test]
    fn instances_and_labelled_hosts_count_once_and_first_for_their_rack() {
        let mut ledger = ledger(&[("a", 2, None), ("a", 2, Some("r1"))], &[("r2", 5)]);
        ledger.add_rented("a", in_rack("r1", 3));
        ledger.add_free(&Pool::Labelled("a".into()), in_rack("r3", 4));
        let covers = Vec::from_iter(ledger.covers().map(|(_, cover)| cover));
        assert_eq!(covers[0], Cover { rented: 1, labelled: 1, held: 0, missing: 0 });
        assert_eq!(covers[1], Cover { rented: 2, ..Cover::default() });
    }
}
