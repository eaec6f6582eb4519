//! Lists for how long tenants have had hosts.

use fleet::{ClockReading, HostRecord, InstanceId, Reservation, Usage, hardware::HardwareSummary};
use proto::tenants::{ListUsageRequest, UsageRecord, UsageRecords};
use store::{StoreError, Tx};
use types::Timestamp;

use super::{accounts::check_tenant_exists, capacity::rented_hosts};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, invalid_field},
    fields::short_text,
    paging::{Page, PageSize},
    tenant_name::TenantFilter,
};

const PAGE: PageSize = PageSize { default: 1_000, max: 1_000 };

impl Operations {
    /// A page of the instances that existed in a period, oldest first.
    pub async fn usage_detailed(
        &self,
        caller: &Caller,
        request: &ListUsageRequest,
    ) -> Result<UsageRecords, DetailedError> {
        caller.require(Permission::ReadBelongings)?;
        let filter = caller.tenant_for("tenant", &request.tenant)?.map_or(TenantFilter::All, TenantFilter::Only);
        short_text("tenant", filter.as_query())?;
        let (from, to, now) =
            (parse_time("from", &request.from)?.unwrap_or_default(), parse_time("to", &request.to)?, Timestamp::now());
        if to.is_some_and(|to| to <= from) {
            return Err(invalid_field("to", "is not after `from`"));
        }
        let site = self.store.cached().await?;
        // From here on, all times are by the usage clock.
        let clock = self.store.read_usage_clock().unwrap_or_default();
        let now = clock.skew().to_usage(now);
        let from = clock.usage_at(from);
        let to = to.map_or(now, |to| clock.usage_at(to).min(now));
        let page = Page::new("usage", &request.page_token, PAGE.of(request.page_size));
        let mut after: Option<(Timestamp, InstanceId)> = page.last_key()?;
        if let Some(own) = caller.tenant() {
            // A deleted tenant can have had its name.
            let since = match site.tenants.get(own).pop() {
                Some(tenant) => self.store.read().await?.tenant_start(&tenant).await?,
                None => now,
            };
            after = after.max(Some((since.before(std::time::Duration::from_micros(1)), InstanceId::at(since))));
        }
        // Memory first: an instance that ends meanwhile is then found twice, instead of not at all.
        let hosts = rented_hosts(&site, caller, &filter);
        let mut present = Vec::from_iter(hosts.iter().filter_map(|host| Some((host, usage_without_gpus(host)?))));
        let is_listed = |one: &Usage| {
            Some((one.created_at, one.id)) > after && one.created_at < to && one.released_at.unwrap_or(to) > from
        };
        present.retain(|(_, one)| is_listed(one));
        let mut reservations = site.reservations.all();
        reservations.retain(|reservation| caller.lists(&filter, &reservation.tenant));
        present.sort_unstable_by_key(|(_, one)| (one.created_at, one.id));
        present.truncate(page.rows() as usize);
        let mut all =
            self.store.read_for_list().await?.ended_usage(filter.as_query(), (from, to), after, page.rows()).await?;
        for (host, mut usage) in present {
            usage.gpus = HardwareSummary::gpus_of(host).unwrap_or_default();
            all.push(usage);
        }
        let reserved = reservations.iter().map(|one| reserved_usage(one, &clock, Timestamp::now()));
        all.extend(reserved.filter(is_listed));
        // A deleted tenant keeps its usage.
        if all.is_empty()
            && let TenantFilter::Only(tenant) = &filter
        {
            check_tenant_exists(&site, caller, tenant)?;
        }
        all.sort_by_key(|one| (one.created_at, one.id));
        all.dedup_by_key(|one| (one.created_at, one.id));
        let next_page_token = page.end(&mut all, |last| (last.created_at, last.id));
        Ok(UsageRecords { records: all.into_iter().map(|one| view(one, from, to, &clock)).collect(), next_page_token })
    }

    /// Stores the open usage record of a reservation for good.
    pub(in crate::ops) async fn close_reserved_usage(
        &self,
        tx: &mut Tx,
        reservation: &Reservation,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        let clock = self.store.read_usage_clock().unwrap_or_default();
        tx.record_usage(reserved_usage(reservation, &clock, now), clock.skew().to_usage(now)).await
    }
}

fn reserved_usage(reservation: &Reservation, clock: &ClockReading, now: Timestamp) -> Usage {
    reservation.usage(reservation.ends_at.filter(|end| *end <= now).map(|end| clock.usage_at(end)))
}

/// Counting GPUs takes longer, so that is left to the instances of one page.
fn usage_without_gpus(host: &HostRecord) -> Option<Usage> {
    let findings = host.findings.get(&host.host.id).map_or(&[][..], |findings| findings);
    Some(Usage::by_usage_clock(host.instance.as_ref()?, 0, findings))
}

/// Reads a date in UTC, or a time in RFC 3339. An empty text is no time.
pub(in crate::ops) fn parse_time(field: &str, text: &str) -> Result<Option<Timestamp>, DetailedError> {
    let full = match text.trim() {
        "" => return Ok(None),
        date if date.len() == "2026-11-01".len() => format!("{date}T00:00:00Z"),
        time => time.to_owned(),
    };
    let time = full
        .parse::<prost_types::Timestamp>()
        .map_err(|_| invalid_field(field, "expected e.g. 2026-11-01 or 2026-11-01T08:00:00Z"))?;
    Ok(Some(time.into()))
}

fn view(usage: Usage, from: Timestamp, to: Timestamp, clock: &ClockReading) -> UsageRecord {
    let seconds = usage.between(from, to).as_secs();
    // A bill that adds up `seconds` must not count a reservation as an instance.
    let is_instance = usage.reserved_hosts == 0;
    UsageRecord {
        seconds: if is_instance { seconds } else { 0 },
        instance_id: if is_instance { usage.id.to_string() } else { String::new() },
        reserved_hosts: usage.reserved_hosts,
        reserved_seconds: seconds * u64::from(usage.reserved_hosts),
        first_ready_at: usage.first_ready_at.map(|at| at.to_string()).unwrap_or_default(),
        name: usage.name,
        tenant: usage.tenant,
        r#type: usage.instance_type,
        gpus: usage.gpus,
        created_at: clock.wall_at(usage.created_at).to_string(),
        released_at: usage.released_at.map(|at| clock.wall_at(at).to_string()).unwrap_or_default(),
    }
}
