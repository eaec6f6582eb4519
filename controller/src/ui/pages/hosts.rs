//! The list of hosts, by state, selector, rack and tenant.

use std::collections::BTreeSet;

use app::Trouble;
use fleet::{HostRecord, SiteCache};
use maud::{Markup, html};
use proto::site::{HostSummary, ListHostsRequest};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::{
    api::site_status,
    ui::{
        index::IndexEntry,
        list::{Layout, List, Row},
        order::{Columns, Order},
        parts::{ago, clipped, host_link, rack_link, state_link, tenant_link, trouble_badge},
        route::Filters,
        sources::PageSources,
        urgency::{is_planned, planned_badge},
    },
};

const COLUMNS: Columns = &["name", "state", "entered", "rack", "tenant"];

#[derive(Serialize)]
#[serde(transparent)]
pub(super) struct ListedHost {
    host: HostSummary,
    #[serde(skip)]
    is_planned: bool,
}

#[derive(Serialize)]
pub(super) struct Summary {
    /// The names of the listed hosts with planned work.
    planned: BTreeSet<String>,
}

pub(super) async fn load(sources: &PageSources, filters: Filters) -> Result<List<ListedHost>, Status> {
    let (cache, order) = (sources.view().await?, Order::of(&filters, COLUMNS)?);
    let request = ListHostsRequest {
        state_prefix: filters.get("state").to_owned(),
        selector: filters.get("selector").to_owned(),
        tenant: filters.get("tenant").to_owned(),
        ..Default::default()
    };
    let filter = sources.site.host_filter(&cache, &request).map_err(site_status)?;
    let index = sources.indexes.get(("hosts", order.column), &cache, move |cache| entries(cache, order.column)).await?;
    let row = |entry: &IndexEntry| {
        let record = cache.host(&entry.machine).filter(|record| filters.allows("rack", rack_of(record)))?;
        let host = sources.site.matching(&filter, &cache, &record)?;
        Some(ListedHost { is_planned: is_planned(&host, &record, &sources.packs.rules().of(&record)), host })
    };
    let (rows, next) = index.page(order, filters.position(), row).await;
    let planned = rows.iter().filter(|row| row.is_planned).map(|row| row.host.name.clone()).collect();
    Ok(List { rows, summary: Summary { planned }, next, filters, order })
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
        _ => None,
    };
    cache.after("").map(|record| IndexEntry::new(value(&record), &record.host.name, &record.host.id)).collect()
}

impl Row for ListedHost {
    const LAYOUT: Layout = Layout {
        path: "/hosts",
        title: "Hosts",
        key: "hosts",
        heads: &["Host", "State", "Entered", "Rack", "Tenant", "DPUs ready", "Reason"],
        fields: &[
            ("state", "State", "a state or a group"),
            ("selector", "Selector", "name=host-1 or rack=r7"),
            ("rack", "Rack", ""),
            ("tenant", "Tenant", ""),
        ],
        none: "There is no such host.",
    };

    type Summary = Summary;

    fn cells(&self, now: Timestamp) -> Markup {
        let host = &self.host;
        html! {
            td { (host_link(&host.name)) }
            td { (state_link(&host.state)) }
            td { (ago(&host.state_since, now)) }
            td { (rack_link(&host.rack)) }
            td { (tenant_link(&host.tenant)) }
            td.number { (host.dpus_ready) "/" (host.dpus) }
            td.text {
                @if self.is_planned { (planned_badge()) " " }
                @for trouble in Trouble::all_of(host) { (trouble_badge(trouble)) " " }
                (clipped(if host.withheld.is_empty() { &host.reason } else { &host.withheld }, 240))
            }
        }
    }
}
