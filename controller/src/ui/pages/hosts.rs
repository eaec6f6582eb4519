//! The list of hosts, by state, alert, selector, rack and tenant.

use std::collections::BTreeSet;

use app::trouble::is_in_emergency;
use fleet::{HostRecord, SiteCache};
use maud::{Markup, html};
use proto::site::{HostSummary, ListHostsRequest};
use rules::Purpose;
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::{
    api::site_status,
    ui::{
        expected::ExpectedCount,
        index::IndexEntry,
        list::{Layout, List, Note, Row},
        order::{Columns, Order},
        parts::{ago, badge, clipped, host_link, message, rack_link, state_link, tenant_link, trouble_badges, unknown},
        power::Power,
        route::{Route, link},
        sources::PageSources,
        urgency::{is_planned, planned_badge},
    },
};

const COLUMNS: Columns = &["name", "state", "entered", "rack", "tenant", "type"];

#[derive(Serialize)]
pub(super) struct ListedHost {
    #[serde(flatten, serialize_with = "without_own_keys")]
    host: HostSummary,
    /// This is `None` until the host has reported an inventory.
    gpus: Option<u32>,
    #[serde(flatten)]
    power: Power,
    #[serde(skip)]
    is_planned: bool,
    /// The filter names a classification of one of its alerts, and none of those alerts itself.
    #[serde(skip)]
    is_listed_by_class: bool,
}

/// The page has the keys `power` and `gpus` of its own.
fn without_own_keys<S: serde::Serializer>(host: &HostSummary, serializer: S) -> Result<S::Ok, S::Error> {
    let mut fields = serde_json::to_value(host).map_err(serde::ser::Error::custom)?;
    if let Some(fields) = fields.as_object_mut() {
        fields.remove("power");
        fields.remove("gpus");
    }
    fields.serialize(serializer)
}

#[derive(Serialize)]
pub(super) struct Summary {
    /// The names of the listed hosts with planned work.
    planned: BTreeSet<String>,
    #[serde(flatten)]
    expected: ExpectedCount,
}

pub(super) async fn load(sources: &PageSources, route: &Route) -> Result<List<ListedHost>, Status> {
    let filters = route.filters.clone();
    let cache = sources.view().await?;
    let order = Order::of(&filters, COLUMNS)?;
    let request = ListHostsRequest {
        state_prefix: filters.get("state").to_owned(),
        alert: filters.get("alert").to_owned(),
        selector: filters.get("selector").to_owned(),
        tenant: filters.get("tenant").to_owned(),
        ..Default::default()
    };
    let filter = sources.site.host_filter(&cache, &request).map_err(site_status)?;
    let index = sources.indexes.get(("hosts", order.column), &cache, move |cache| entries(cache, order.column)).await?;
    let row = |entry: &IndexEntry| {
        let record = cache.host(&entry.machine).filter(|record| filters.allows("rack", rack_of(record)))?;
        let host = sources.site.matching(&filter, &cache, &record)?;
        Some((record, host))
    };
    let (found, next) = index.page(order, filters.position(), row).await;
    let mut rows = Vec::new();
    for (record, host) in found {
        // A script that pages through the whole site must not make the controller call every BMC.
        if sources.reads_power_of_listed_hosts && !route.is_json {
            renew_power(sources, &record);
        }
        rows.push(ListedHost {
            gpus: host.gpus,
            power: Power::of(&record, sources.bmc_readings.last(&record.host.id).as_ref(), Timestamp::now()),
            is_planned: is_planned(&host, &record, &sources.packs.rules().of(&record)),
            is_listed_by_class: !request.alert.is_empty()
                && !host.alerts.iter().any(|alert| alert.eq_ignore_ascii_case(&request.alert)),
            host,
        });
    }
    let expected = sources.expected().await?.count(filters.get("rack"));
    let planned = rows.iter().filter(|row| row.is_planned).map(|row| row.host.name.clone()).collect();
    Ok(List { rows, summary: Summary { planned, expected }, next, filters, order })
}

/// Reads the power of a free, rented or failed host. In other states the rules are working with the BMC, and it is left to them.
fn renew_power(sources: &PageSources, record: &HostRecord) {
    let rules = sources.packs.rules().of(record);
    let is_read = [Purpose::Free, Purpose::Assigned, Purpose::Failed]
        .iter()
        .any(|purpose| rules.is_for(*purpose, &record.life.state));
    if is_read && let Some(query) = sources.bmc_query(record) {
        sources.bmc_readings.renew_for_list(query, record);
    }
}

fn rack_of(record: &HostRecord) -> &str {
    record.host.rack.as_deref().unwrap_or_default()
}

fn entries(cache: &SiteCache, column: &str) -> Vec<IndexEntry> {
    let value = |record: &HostRecord| match column {
        "state" => Some(record.life.state.to_string()),
        "entered" => Some(record.life.version.micros().to_string()),
        "rack" => Some(rack_of(record).to_owned()),
        "tenant" => Some(record.instance.as_ref().map(|instance| instance.tenant.clone()).unwrap_or_default()),
        "type" => Some(record.host.instance_type.clone().unwrap_or_default()),
        _ => None,
    };
    cache.after("").map(|record| IndexEntry::new(value(&record), &record.host.name, &record.host.id)).collect()
}

impl Row for ListedHost {
    const LAYOUT: Layout = Layout {
        path: "/hosts",
        title: "Hosts",
        key: "hosts",
        heads: &["Host", "State", "Entered", "Type", "GPUs", "Power", "Rack", "Tenant", "DPUs ready", "Reason"],
        fields: &[
            ("state", "State", "a state or a group"),
            ("alert", "Alert", "its name"),
            ("selector", "Selector", "name=host-1 or rack=r7"),
            ("rack", "Rack", ""),
            ("tenant", "Tenant", ""),
        ],
        none: "There is no such host.",
    };

    type Summary = Summary;

    fn note(list: &List<Self>) -> Note {
        Note::AboveTable(list.summary.expected.notice())
    }

    fn cells(&self, now: Timestamp) -> Markup {
        let host = &self.host;
        html! {
            td { (host_link(&host.name)) }
            td { (state_link(&host.state)) }
            td { (ago(&host.state_since, now)) }
            td {
                @if !host.instance_type.is_empty() {
                    @let selector = format!("instance_type={}", host.instance_type);
                    a.name href=(link("/hosts", &[("selector", &selector)])) { (clipped(&host.instance_type, 64)) }
                }
            }
            td.number { @if let Some(gpus) = self.gpus { (gpus) } @else { (unknown()) } }
            td { (self.power.brief()) }
            td { (rack_link(&host.rack)) }
            td { (tenant_link(&host.tenant)) }
            td.number { (host.dpus_ready) "/" (host.dpus) }
            td.text {
                @if self.is_planned { (planned_badge()) " " }
                @if !host.interlock.is_empty() { (badge("bad", "Held")) " " }
                @if is_in_emergency(host) { (badge("bad", "Urgent")) " " }
                (trouble_badges(host))
                @if self.is_listed_by_class {
                    strong { "Has only related alerts: " (clipped(&host.alerts.join(", "), 200)) "." } " "
                }
                (message(&host.headline, 240))
            }
        }
    }
}
