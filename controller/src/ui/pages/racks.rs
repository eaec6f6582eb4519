//! The list of racks, with counts of their hosts.

use maud::{Markup, html};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::ui::{
    census::RackCount,
    order::{Columns, Order},
    parts::{ROWS, badge, filter_form, hosts, next_page, next_row, rack_link, table},
    route::{Filters, link},
    sources::PageSources,
    urgency::Urgency,
    view::View,
};

const COLUMNS: Columns = &["name", "hosts", "attention"];

#[derive(Serialize)]
pub(super) struct Racks {
    racks: Vec<ListedRack>,
    hosts_without_rack: u64,
    /// `from` of the next page.
    next: String,
    #[serde(skip)]
    filters: Filters,
    #[serde(skip)]
    order: Order,
    #[serde(skip)]
    at: Timestamp,
}

#[derive(Serialize)]
struct ListedRack {
    name: String,
    #[serde(flatten)]
    count: RackCount,
}

pub(super) async fn load(sources: &PageSources, filters: Filters) -> Result<Racks, Status> {
    let (census, order, from) = (sources.census().await?, Order::of(&filters, COLUMNS)?, filters.number("from")?);
    let mut all: Vec<_> =
        census.racks.iter().filter(|(name, _)| !name.is_empty() && filters.is_in("name", name)).collect();
    // The largest numbers first.
    order.sort(&mut all, |(name, count)| match order.column {
        "hosts" => format!("{}\n{name}", u64::MAX - count.hosts),
        "attention" => format!("{}\n{name}", u64::MAX - count.attention.values().sum::<u64>()),
        _ => (*name).clone(),
    });
    let next = next_row(from, all.len());
    let shown = all.into_iter().skip(from).take(ROWS);
    let racks = shown.map(|(name, count)| ListedRack { name: name.clone(), count: count.clone() }).collect();
    let hosts_without_rack = census.racks.get("").map_or(0, |count| count.hosts);
    Ok(Racks { racks, hosts_without_rack, next, filters, order, at: census.at })
}

impl View for Racks {
    fn title(&self) -> String {
        "Racks".to_owned()
    }

    fn read_at(&self) -> Option<Timestamp> {
        Some(self.at)
    }

    fn html(&self, _: Timestamp) -> Markup {
        let heads = ["Rack", "Hosts", "Instances", "DPUs ready", "Attention"];
        html! {
            (filter_form("/racks", &self.filters, &[("name", "Name", "r7")]))
            section {
                (self.order.links("/racks", &self.filters))
                (table(&heads, self.racks.iter().map(row), "There is no such rack."))
                @if self.hosts_without_rack > 0 {
                    p { a href=(link("/hosts", &[("selector", "!rack")])) { (hosts(self.hosts_without_rack)) " without a rack" } }
                }
            }
            (next_page("/racks", &self.filters, &self.next))
        }
    }
}

fn row(ListedRack { name, count }: &ListedRack) -> Markup {
    let list = |path: &str| link(path, &[("rack", name)]);
    let attention = |urgency: Urgency| link("/attention", &[("rack", name), ("urgency", urgency.name())]);
    html! {
        td { (rack_link(name)) }
        td.number { a href=(list("/hosts")) { (count.hosts) } }
        td.number { a href=(list("/instances")) { (count.instances) } }
        td.number { a href=(list("/dpus")) { (count.dpus_ready) "/" (count.dpus) } }
        td.text {
            @for (urgency, number) in &count.attention {
                a href=(attention(*urgency)) { (badge(urgency.tone(), &format!("{}: {number}", urgency.title()))) } " "
            }
        }
    }
}
