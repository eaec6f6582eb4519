//! Creates, changes, ends and shows reservations. `free_hosts` keeps their promise.

use std::{collections::BTreeSet, sync::Arc};

use fleet::{InstanceId, Reservation, SiteCache};
use proto::tenants::{self, CreateReservationRequest, TenantRef, UpdateReservationRequest};
use types::Timestamp;

use super::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, invalid_field, name_taken},
    error::OpError,
    fields::required_text,
    instances::named_items::unknown,
    paging::Page,
    servers::request::{is_server_name, resolve_instance_type},
    tenant_name::{TenantFilter, TenantName},
    tenants::{accounts::check_tenant_exists, usage::parse_time},
    vacancies::host_type,
};

/// Each allocation weighs all reservations of its type.
const MAX_RESERVATIONS: usize = 1_000;
const MAX_HOSTS: u32 = 100_000;

impl Operations {
    /// Promises hosts to a tenant, also if the site lacks them. Returns the reservation, and a warning if it has one.
    pub async fn create_reservation(
        &self,
        caller: &Caller,
        request: &CreateReservationRequest,
    ) -> Result<(tenants::Reservation, Option<String>), DetailedError> {
        caller.require(Permission::Operate)?;
        if !is_server_name(&request.name) {
            return Err(invalid_field(
                "name",
                "must have 1 to 59 lower-case letters, digits or `-`, with no `-` at an end",
            ));
        }
        let tenant = required_text("tenant", &request.tenant)?;
        let (mut tx, site) = self.begin_alone(caller).await?;
        check_tenant_exists(&site, caller, &TenantName::new(&tenant)).map_err(|error| error.about("tenant"))?;
        if !site.reservations.get(&request.name).is_empty() {
            return Err(name_taken("a reservation", &request.name));
        }
        if site.reservations.all().len() >= MAX_RESERVATIONS {
            let why = format!("the site has {MAX_RESERVATIONS} reservations: delete those that have ended");
            return Err(OpError::Exhausted(why).into());
        }
        let now = Timestamp::now();
        let instance_type = resolve_instance_type(&site, &request.r#type)?;
        let mut reservation = Reservation::new(request.name.clone(), tenant, instance_type, size(request.count)?, now);
        reservation.rack = known_rack(&site, &reservation.instance_type, &request.rack)?;
        reservation.ends_at = future_end(&request.ends_at, now)?;
        reservation.usage_start = self.store.clock_skew().to_usage(now);
        for changed in self.reservations_to_store(&site, reservation.clone()).await {
            tx.put_reservation(&changed).await?;
        }
        tx.describe_for(&reservation.tenant, format!("created reservation {}", describe(&reservation)));
        tx.commit().await?;
        self.with_warning(&site, &reservation).await
    }

    /// Changes the count or the end of a reservation. One that had ended begins again, as the newest.
    pub async fn update_reservation(
        &self,
        caller: &Caller,
        request: &UpdateReservationRequest,
    ) -> Result<(tenants::Reservation, Option<String>), DetailedError> {
        caller.require(Permission::Operate)?;
        let (mut tx, site) = self.begin_alone(caller).await?;
        let before = stored(&site, &request.name)?;
        let now = Timestamp::now();
        let mut reservation = Reservation::clone(&before);
        if let Some(count) = request.count {
            reservation.hosts = size(count)?;
        }
        if let Some(end) = &request.ends_at {
            reservation.ends_at = future_end(end, now)?;
        }
        if reservation == *before {
            tx.confirm().await?;
            return self.with_warning(&site, &reservation).await;
        }
        if reservation.has_ended(now) {
            return Err(invalid_field("ends_at", "is needed, since the reservation has ended"));
        }
        if before.has_ended(now) {
            reservation.created_at = now;
        }
        if before.has_ended(now) || reservation.hosts != before.hosts {
            self.close_reserved_usage(&mut tx, &before, now).await?;
            reservation.usage_id = InstanceId::at(now);
            reservation.usage_start = self.store.clock_skew().to_usage(now);
        }
        for changed in self.reservations_to_store(&site, reservation.clone()).await {
            tx.put_reservation(&changed).await?;
        }
        tx.describe_for(&reservation.tenant, format!("changed reservation {}", describe(&reservation)));
        tx.commit().await?;
        self.with_warning(&site, &reservation).await
    }

    /// Ends and removes a reservation. Its usage stays.
    pub async fn delete_reservation(&self, caller: &Caller, name: &str) -> Result<(), DetailedError> {
        caller.require(Permission::Operate)?;
        let (mut tx, site) = self.begin_alone(caller).await?;
        let reservation = stored(&site, name)?;
        self.close_reserved_usage(&mut tx, &reservation, Timestamp::now()).await?;
        tx.remove_reservation(name).await?;
        tx.describe_for(&reservation.tenant, format!("deleted reservation {}", describe(&reservation)));
        Ok(tx.commit().await?)
    }

    /// Returns a page of the reservations that the caller sees, by name.
    pub async fn reservations(
        &self,
        caller: &Caller,
        request: &TenantRef,
    ) -> Result<tenants::Reservations, DetailedError> {
        caller.require(Permission::ReadBelongings)?;
        let asked = TenantFilter::from_request(&request.tenant);
        let mut all = self.covered_reservations(&*self.store.cached().await?).await;
        all.retain(|reservation| caller.lists(&asked, &reservation.tenant));
        let page = Page::new("reservations", &request.page_token, request.page_size);
        let (reservations, next_page_token) = page.pick(all, |reservation| reservation.name.clone())?;
        Ok(tenants::Reservations { reservations, next_page_token })
    }

    /// Returns one reservation that the caller sees.
    pub async fn reservation(&self, caller: &Caller, name: &str) -> Result<tenants::Reservation, DetailedError> {
        let all = self.reservations(caller, &TenantRef::default()).await?.reservations;
        all.into_iter().find(|reservation| reservation.name == name).ok_or_else(|| missing(name))
    }

    /// Returns a reservation that was just stored, with what the operator should know of it.
    async fn with_warning(
        &self,
        site: &SiteCache,
        reservation: &Reservation,
    ) -> Result<(tenants::Reservation, Option<String>), DetailedError> {
        let mut of_type = self.covered_reservations(site).await;
        of_type.retain(|other| other.r#type == reservation.instance_type);
        let mut warnings = Vec::new();
        for short in of_type.iter().filter(|other| other.missing > 0) {
            warnings.push(format!("the site lacks {} of the {} hosts of `{}`", short.missing, short.count, short.name));
        }
        let own = of_type.iter().filter(|other| other.tenant == reservation.tenant && other.state != "ended");
        let reserved: u32 = own.map(|other| other.count).sum();
        let quota = site.tenants.get(&reservation.tenant).pop().and_then(|own| own.limit(&reservation.instance_type));
        if let Some(quota) = quota.filter(|quota| *quota < reserved) {
            warnings.insert(0, format!("the tenant's quota allows only {quota} of its {reserved} reserved hosts"));
        }
        warnings.truncate(5);
        let shown = of_type.into_iter().find(|other| other.name == reservation.name);
        let warning = if warnings.is_empty() { None } else { Some(warnings.join("; ")) };
        Ok((shown.ok_or_else(|| missing(&reservation.name))?, warning))
    }
}

fn stored(site: &SiteCache, name: &str) -> Result<Arc<Reservation>, DetailedError> {
    site.reservations.get(name).pop().ok_or_else(|| missing(name))
}

fn missing(name: &str) -> DetailedError {
    OpError::NotFound(format!("there is no reservation `{:.80}`", name.escape_default().to_string())).into()
}

fn size(count: u32) -> Result<u32, DetailedError> {
    if (1..=MAX_HOSTS).contains(&count) {
        Ok(count)
    } else {
        Err(invalid_field("count", format_args!("must be 1 to {MAX_HOSTS}")))
    }
}

fn future_end(text: &str, now: Timestamp) -> Result<Option<Timestamp>, DetailedError> {
    match parse_time("ends_at", text)? {
        Some(end) if end <= now => Err(invalid_field("ends_at", "is in the past")),
        end => Ok(end),
    }
}

/// Refuses a rack without a host of the type, which is most likely a typing error.
fn known_rack(site: &SiteCache, instance_type: &str, rack: &str) -> Result<Option<String>, DetailedError> {
    if rack.is_empty() {
        return Ok(None);
    }
    let hosts = site.all();
    let of_type = hosts.iter().filter(|record| host_type(record) == instance_type);
    let racks = BTreeSet::from_iter(of_type.filter_map(|record| record.host.rack.as_deref()));
    if racks.contains(rack) {
        Ok(Some(rack.to_owned()))
    } else {
        Err(unknown("rack", &format!("rack of `{instance_type}` hosts"), rack, racks.into_iter()))
    }
}

fn describe(reservation: &Reservation) -> String {
    let Reservation { name, hosts, instance_type, tenant, .. } = reservation;
    let rack = reservation.rack.as_ref().map(|rack| format!(" in {rack}")).unwrap_or_default();
    let end = reservation.ends_at.map(|end| format!(" until {end}")).unwrap_or_default();
    format!("{name}: {hosts} × {instance_type}{rack} for {tenant}{end}")
}
