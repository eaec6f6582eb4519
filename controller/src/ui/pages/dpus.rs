//! The list of DPUs: all, or those that do not report.

use std::collections::HashMap;

use app::dpu_health::{is_dpu_healthy, silence_limit};
use fleet::{Dpu, HostRecord, SiteCache, network::unconverged};
use maud::{Markup, html};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::ui::{
    index::IndexEntry,
    list::{Layout, List, Note, Row},
    order::{Columns, Order},
    parts::{ago, badge, clipped, host_link, rack_link},
    route::Filters,
    runbooks::{runbook, runbook_link},
    sources::PageSources,
    view::unavailable,
};

const COLUMNS: Columns = &["name", "rack", "report", "agent"];

/// Alerts that are shown of each DPU.
const MAX_ALERTS: usize = 4;

/// Counts of the whole site.
#[derive(Serialize)]
pub(super) struct Counts {
    total: u64,
    not_reporting: u64,
}

#[derive(Serialize)]
pub(super) struct ListedDpu {
    name: String,
    host: String,
    rack: String,
    agent_version: String,
    /// Empty if it has never reported.
    last_report: String,
    reporting: bool,
    healthy: bool,
    /// Whether it runs its desired configuration.
    confirmed: bool,
    network_config_error: String,
    /// The probes of its first alerts.
    alerts: Vec<String>,
}

pub(super) async fn load(sources: &PageSources, filters: Filters) -> Result<List<ListedDpu>, Status> {
    let (cache, order) = (sources.view().await?, Order::of(&filters, COLUMNS)?);
    let only_silent = match filters.get("status") {
        "" => false,
        "silent" => true,
        _ => return Err(Status::invalid_argument("status: expected `silent`")),
    };
    let since = Timestamp::now().before(silence_limit(&sources.packs.rules().current()));
    let stats = sources.store.stats(since).await.map_err(unavailable)?;
    let (name, silent_since) = if only_silent { ("silent DPUs", Some(since)) } else { ("DPUs", None) };
    let build = move |cache: &SiteCache| entries(cache, order.column, silent_since);
    let index = sources.indexes.get((name, order.column), &cache, build).await?;
    let row = |entry: &IndexEntry| {
        let stored = cache.host_of_dpu(&entry.machine)?;
        let is_wanted = filters.allows("rack", stored.host.rack.as_deref().unwrap_or_default())
            && filters.is_in("name", &stored.dpu(&entry.machine)?.name);
        let record = is_wanted.then(|| cache.current(&entry.machine))??;
        Some(ListedDpu::new(&record, record.dpu(&entry.machine)?, since)).filter(|dpu| !(only_silent && dpu.reporting))
    };
    let (rows, next) = index.page(order, filters.position(), row).await;
    let summary = Counts { total: stats.dpus, not_reporting: stats.dpus.saturating_sub(stats.dpus_heard) };
    Ok(List { rows, summary, next, filters, order })
}

/// With `silent_since`, only the DPUs that have not reported since then.
fn entries(cache: &SiteCache, column: &str, silent_since: Option<Timestamp>) -> Vec<IndexEntry> {
    let reports: HashMap<_, _> = cache.last_reports().into_iter().map(|(dpu, at, _)| (dpu, at)).collect();
    let mut entries = Vec::new();
    for record in cache.after("") {
        for dpu in record.dpus.iter() {
            let reported = reports.get(&dpu.id).copied().unwrap_or_default();
            let value = match column {
                "rack" => Some(record.host.rack.clone().unwrap_or_default()),
                "report" => Some(reported.micros().to_string()),
                "agent" => Some(agent_version(&record, dpu)),
                _ => None,
            };
            if silent_since.is_none_or(|since| reported < since) {
                entries.push(IndexEntry::new(value, &dpu.name, &dpu.id));
            }
        }
    }
    entries
}

fn agent_version(record: &HostRecord, dpu: &Dpu) -> String {
    clipped(record.observations.get(&dpu.id).and_then(|seen| seen.agent_version.as_deref()).unwrap_or_default(), 64)
}

impl ListedDpu {
    fn new(record: &HostRecord, dpu: &Dpu, since: Timestamp) -> Self {
        let seen = record.observations.get(&dpu.id);
        let alerts = record.health.get(&dpu.id).into_iter().flatten().flat_map(|applied| &applied.report.alerts);
        Self {
            name: dpu.name.clone(),
            host: record.host.name.clone(),
            rack: record.host.rack.clone().unwrap_or_default(),
            agent_version: agent_version(record, dpu),
            last_report: seen.map(|seen| seen.observed_at.to_string()).unwrap_or_default(),
            reporting: seen.is_some_and(|seen| seen.observed_at >= since),
            healthy: is_dpu_healthy(record, dpu),
            confirmed: unconverged(record, dpu).is_none(),
            network_config_error: clipped(seen.and_then(|seen| seen.network_error.as_deref()).unwrap_or_default(), 240),
            alerts: alerts.take(MAX_ALERTS).map(|alert| clipped(&alert.id, 64)).collect(),
        }
    }
}

impl Row for ListedDpu {
    const LAYOUT: Layout = Layout {
        path: "/dpus",
        title: "DPUs",
        key: "dpus",
        heads: &["DPU", "Host", "Rack", "Last report", "Agent", "Status"],
        fields: &[("name", "Name", "host-1"), ("rack", "Rack", "r7"), ("status", "Status", "")],
        none: "There is no such DPU.",
    };

    type Summary = Counts;

    fn cells(&self, now: Timestamp) -> Markup {
        let (tone, status) = match (self.reporting, self.healthy) {
            (false, _) => ("bad", "not reporting"),
            (true, false) => ("bad", "not healthy"),
            (true, true) => ("good", "healthy"),
        };
        html! {
            td { a.name href={ "/hosts/" (self.host) "#" (self.name) } { (self.name) } }
            td { (host_link(&self.host)) }
            td { (rack_link(&self.rack)) }
            td { (ago(&self.last_report, now)) }
            td { (self.agent_version) }
            td.text {
                (badge(tone, status)) " "
                @if self.reporting && !self.confirmed { (badge("late", "configuration not confirmed")) " " }
                @for probe in &self.alerts { (runbook_link(probe)) " " }
                (self.network_config_error)
            }
        }
    }

    fn title(filters: &Filters) -> &'static str {
        if filters.get("status").is_empty() { Self::LAYOUT.title } else { "DPUs not reporting" }
    }

    fn note(List { summary, .. }: &List<Self>) -> Note {
        Note::AboveTable(html! {
            p {
                a href="/dpus" { (summary.total) " in the site" } ", "
                a href="/dpus?status=silent" { (summary.not_reporting) " not reporting" } ". "
                @if summary.not_reporting > 0 { (runbook("DpusSilent")) }
            }
        })
    }
}
