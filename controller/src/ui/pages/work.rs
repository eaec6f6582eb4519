//! The open work orders of external services.

use fleet::{HostRecord, SiteCache, WorkOrder};
use maud::{Markup, html};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::ui::{
    command::Command,
    index::IndexEntry,
    order::{Columns, Order},
    parts::{ago, badge, clipped, filter_form, host_link, next_page, span, table, timestamp},
    route::Filters,
    sources::PageSources,
    view::{View, unavailable},
};

const COLUMNS: Columns = &["offered", "action", "host", "deadline"];

#[derive(Serialize)]
pub(super) struct WorkOrders {
    orders: Vec<ListedOrder>,
    /// `from` of the next page.
    next: String,
    #[serde(skip)]
    filters: Filters,
    #[serde(skip)]
    order: Order,
}

#[derive(Serialize)]
struct ListedOrder {
    id: String,
    action: String,
    host: String,
    offered_at: String,
    deadline: String,
    /// The service that has taken it.
    holder: Option<String>,
    progress: String,
}

pub(super) async fn load(sources: &PageSources, filters: Filters) -> Result<WorkOrders, Status> {
    let (cache, order) = (sources.store.cached().await.map_err(unavailable)?, Order::of(&filters, COLUMNS)?);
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
    let (orders, next) = index.page(order, filters.position(), row).await;
    Ok(WorkOrders { orders, next, filters, order })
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

impl View for WorkOrders {
    fn title(&self) -> String {
        "Work orders".to_owned()
    }

    fn html(&self, now: Timestamp) -> Markup {
        let row = |work: &ListedOrder| {
            html! {
                td { code { (work.action) } }
                td { (host_link(&work.host)) }
                td { (ago(&work.offered_at, now)) }
                td.number { "in " (span(timestamp(&work.deadline).unwrap_or_default().since(now))) }
                td.text {
                    @match &work.holder {
                        Some(holder) => { (badge("used", "taken")) " by " (holder) " " (work.progress) }
                        None => { (badge("late", "offered")) " waits for a service" }
                    }
                }
                td { code { (work.id) } }
            }
        };
        let heads = ["Action", "Host", "Offered", "Expires", "Status", "Id"];
        html! {
            (filter_form("/work", &self.filters, &[("action", "Action", "dpf"), ("host", "Host", "host-1")]))
            section {
                (self.order.links("/work", &self.filters))
                (table(&heads, self.orders.iter().map(row), "There is no such open work order."))
                @if let Some(first) = self.orders.first() {
                    (Command::new("work show").argument(&first.id).html("Show an order with its arguments"))
                }
            }
            (next_page("/work", &self.filters, &self.next))
        }
    }
}
