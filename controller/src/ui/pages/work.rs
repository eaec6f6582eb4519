//! The open work orders of external services.

use fleet::{HostRecord, SiteCache, WorkOrder};
use maud::{Markup, html};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::ui::{
    command::Command,
    index::IndexEntry,
    list::{Layout, List, Note, Row},
    order::{Columns, Order},
    parts::{ago, badge, clipped, host_link, span, timestamp},
    route::Filters,
    sources::PageSources,
};

const COLUMNS: Columns = &["offered", "action", "host", "deadline"];

#[derive(Serialize)]
pub(super) struct ListedOrder {
    id: String,
    action: String,
    host: String,
    offered_at: String,
    deadline: String,
    /// The service that has taken it.
    holder: Option<String>,
    progress: String,
}

pub(super) async fn load(sources: &PageSources, filters: Filters) -> Result<List<ListedOrder>, Status> {
    let (cache, order) = (sources.view().await?, Order::of(&filters, COLUMNS)?);
    let index = sources.indexes.get(("work", order.column), &cache, move |cache| entries(cache, order.column)).await?;
    let now = Timestamp::now();
    let row = |entry: &IndexEntry| {
        let record = cache.host(&entry.machine).filter(|record| filters.allows("host", &record.host.name))?;
        let work = record.work.iter().find(|work| entry.position.ends_with(&work.id.to_string()))?;
        filters.is_in("action", &work.line.name).then(|| ListedOrder {
            id: work.id.to_string(),
            action: work.line.name.clone(),
            host: record.host.name.clone(),
            offered_at: work.line.intended_at.to_string(),
            deadline: work.deadline().to_string(),
            holder: work.holder(now).map(|lease| clipped(&lease.holder, 64)),
            progress: clipped(&work.progress, 240),
        })
    };
    let (rows, next) = index.page(order, filters.position(), row).await;
    Ok(List { rows, summary: (), next, filters, order })
}

fn entries(cache: &SiteCache, column: &str) -> Vec<IndexEntry> {
    let entry = |record: &HostRecord, work: &WorkOrder| {
        let value = match column {
            "action" => format!("{}\n{}", work.line.name, record.host.name),
            "host" => record.host.name.clone(),
            "deadline" => work.deadline().micros().to_string(),
            _ => work.line.intended_at.micros().to_string(),
        };
        IndexEntry::new(Some(value), &work.id.to_string(), &record.host.id)
    };
    let mut entries = Vec::new();
    for record in cache.hosts_with_work() {
        entries.extend(record.work.iter().map(|work| entry(&record, work)));
    }
    entries
}

impl Row for ListedOrder {
    const LAYOUT: Layout = Layout {
        path: "/work",
        title: "Work orders",
        key: "orders",
        heads: &["Action", "Host", "Offered", "Expires", "Status", "Id"],
        fields: &[("action", "Action", "dpf"), ("host", "Host", "host-1")],
        none: "There is no such open work order.",
    };

    type Summary = ();

    fn cells(&self, now: Timestamp) -> Markup {
        html! {
            td { code { (self.action) } }
            td { (host_link(&self.host)) }
            td { (ago(&self.offered_at, now)) }
            td.number { "in " (span(timestamp(&self.deadline).unwrap_or_default().since(now))) }
            td.text {
                @match &self.holder {
                    Some(holder) => { (badge("used", "taken")) " by " (holder) " " (self.progress) }
                    None => { (badge("late", "offered")) " waits for a service" }
                }
            }
            td { code { (self.id) } }
        }
    }

    fn note(list: &List<Self>) -> Note {
        let Some(first) = list.rows.first() else { return Note::None };
        Note::BelowTable(Command::new("work show").argument(&first.id).html("Show an order with its arguments"))
    }
}
