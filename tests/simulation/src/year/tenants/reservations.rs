//! An operator reserves hosts for a tenant, and the judge checks that no other tenant gets those that are still needed.

use anyhow::Result;
use proto::{
    site::site_server::Site as _,
    tenants::{CreateReservationRequest, Reservation, ReservationRef, TenantRef, UpdateReservationRequest},
};
use tonic::Request;

use super::calls::ask;
use crate::{site::Site, violation::Check, year::shown::Shown};

/// A reservation of another tenant, as it stands before a request for servers.
pub(super) struct Promise {
    reservation: Reservation,
    /// The indexes of the hosts that are on offer and fit it.
    offered: Vec<usize>,
    needed: usize,
}

/// A restore can lose a reservation, or bring one back, so everybody reads what the site has.
async fn listed(site: &Site) -> Result<Vec<Reservation>> {
    if site.controller.database.is_killed() {
        return Ok(Vec::new());
    }
    let call = site.controller.operators.list_reservations(Request::new(TenantRef::default()));
    Ok(site.watch(call).await?.into_inner().reservations)
}

fn rack_of(site: &Site, at: usize) -> String {
    site.truth.host(&site.hosts[at].id).and_then(|record| record.host.rack.clone()).unwrap_or_default()
}

/// A reservation has the name of its tenant. If that has one already, its count is changed.
pub(super) async fn reserve(site: &mut Site, tenant: &str, count: u32, in_rack_of: Option<usize>) -> Result<()> {
    let operators = site.controller.operators.clone();
    let name = tenant.to_owned();
    let what = format!("an operator reserves {count} hosts for {tenant}");
    if listed(site).await?.iter().any(|reservation| reservation.name == name) {
        let request = UpdateReservationRequest { name, count: Some(count), ends_at: None };
        return ask(site, &what, operators.update_reservation(Request::new(request))).await.map(drop);
    }
    let rack = in_rack_of.map(|at| rack_of(site, at)).unwrap_or_default();
    let request = CreateReservationRequest { name, tenant: tenant.to_owned(), count, rack, ..Default::default() };
    if ask(site, &what, operators.create_reservation(Request::new(request))).await?.is_some() {
        site.count("reservations created");
    }
    Ok(())
}

pub(super) async fn end(site: &mut Site, tenant: &str) -> Result<()> {
    if listed(site).await?.iter().all(|reservation| reservation.name != tenant) {
        return Ok(());
    }
    let operators = site.controller.operators.clone();
    let call = operators.delete_reservation(Request::new(ReservationRef { name: tenant.to_owned() }));
    ask(site, &format!("an operator ends the reservation of {tenant}"), call).await.map(drop)
}

/// Returns the promise that a request of this tenant must not break. That is the site's oldest reservation, which no
/// other can outrank.
pub(super) async fn promise_against(site: &mut Site, tenant: &str) -> Result<Option<Promise>> {
    let oldest = listed(site).await?.into_iter().min_by(|one, other| one.created_at.cmp(&other.created_at));
    let Some(reservation) = oldest.filter(|reservation| reservation.tenant != tenant) else { return Ok(None) };
    site.read_truth().await?;
    let shown = Shown::read(site).await?;
    let mut offered = Vec::new();
    let mut rented = 0;
    for at in (0..site.hosts.len()).filter(|at| reservation.rack.is_empty() || rack_of(site, *at) == reservation.rack) {
        let instance = site.truth.host(&site.hosts[at].id).and_then(|record| record.instance.as_ref());
        if instance.is_some_and(|one| one.tenant == reservation.tenant && one.deletion_requested_at.is_none()) {
            rented += 1;
        } else if shown.is_on_offer(at) {
            offered.push(at);
        }
    }
    let needed = (reservation.count as usize).saturating_sub(rented);
    Ok(Some(Promise { reservation, offered, needed }))
}

impl Promise {
    /// Notes that another tenant has got a host.
    pub(super) fn judge(&mut self, site: &Site, at: usize) {
        let Some(place) = self.offered.iter().position(|offered| *offered == at) else { return };
        self.offered.remove(place);
        site.count("servers created beside a reservation");
        if self.offered.len() < self.needed {
            let Reservation { name, .. } = &self.reservation;
            let text = format!("another tenant has got {}, which the reservation of {name} needs", site.hosts[at].name);
            site.violation(Check::Order, &text, &text);
        }
    }
}
