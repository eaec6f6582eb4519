//! The arrival of racks: which hosts are still expected and why, and how far the others have come.

use std::collections::BTreeMap;

use fleet::natural_key;
use maud::{Markup, html};
use proto::site::{ExpectedHost, HostSummary, ListHostsRequest};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::{
    api::site_status,
    ui::{
        arrival::{NEW_FOR_DAYS, Progress},
        command::Command,
        parts::{
            ROWS, ago, badge, bar, clipped, filter_form, host_link, message, next_page, next_row, state_link, table,
            trouble_badges,
        },
        route::{Filters, link},
        sources::PageSources,
        view::View,
    },
};

const PATH: &str = "/arrivals";

/// So many racks are shown without a click, which keeps the hosts below them in sight.
const FIRST_RACKS: usize = 10;

/// The three lists are paged together.
#[derive(Serialize)]
pub(super) struct Arrivals {
    /// Incomplete racks come first. Hosts without a rack are counted under the empty name.
    racks: Vec<ArrivingRack>,
    expected: Vec<ExpectedHost>,
    /// These hosts were found, but are in setup or need attention.
    hosts: Vec<HostSummary>,
    next: String,
    #[serde(skip)]
    filters: Filters,
    #[serde(skip)]
    at: Timestamp,
}

#[derive(Serialize)]
struct ArrivingRack {
    name: String,
    #[serde(flatten)]
    progress: Progress,
}

pub(super) async fn load(sources: &PageSources, filters: Filters) -> Result<Arrivals, Status> {
    let from = filters.number("from")?;
    let cache = sources.view().await?;
    let census = sources.census().await?;
    if let Some(fault) = &census.expected.fault {
        return Err(Status::unavailable(format!("The expected hosts cannot be read: {fault}")));
    }
    let expected = Vec::from_iter(census.expected.hosts.iter().filter(|host| filters.allows("rack", &host.rack)));
    let arriving = Vec::from_iter(census.arriving.iter().filter(|host| filters.allows("rack", &host.rack)));

    let mut progress = BTreeMap::<&str, Progress>::new();
    for (name, rack) in &census.racks {
        if rack.new_hosts.total() > 0 && filters.allows("rack", name) {
            progress.insert(name, rack.new_hosts);
        }
    }
    for host in &expected {
        progress.entry(&host.rack).or_default().expected += 1;
    }
    let mut racks =
        Vec::from_iter(progress.into_iter().map(|(name, progress)| ArrivingRack { name: name.to_owned(), progress }));
    racks.sort_by_cached_key(|rack| (rack.progress.is_complete(), natural_key(&rack.name)));

    let any_host = sources.site.host_filter(&cache, &ListHostsRequest::default()).map_err(site_status)?;
    let records = arriving.iter().skip(from).take(ROWS).filter_map(|host| cache.host(&host.id));
    Ok(Arrivals {
        next: next_row(from, racks.len().max(expected.len()).max(arriving.len())),
        racks: racks.into_iter().skip(from).take(ROWS).collect(),
        expected: expected.into_iter().skip(from).take(ROWS).cloned().collect(),
        hosts: records.filter_map(|record| sources.site.matching(&any_host, &cache, &record)).collect(),
        filters,
        at: census.at,
    })
}

impl View for Arrivals {
    fn title(&self) -> String {
        "Arrivals".to_owned()
    }

    fn read_at(&self) -> Option<Timestamp> {
        Some(self.at)
    }

    fn html(&self, now: Timestamp) -> Markup {
        let (first_racks, more_racks) = self.racks.split_at(self.racks.len().min(FIRST_RACKS));
        let expected_heads = ["Host", "Rack", "Serial", "BMC", "Listed", "Why"];
        let found_heads = ["Host", "Rack", "State", "Entered", "Why"];
        html! {
            p.intro {
                "This page follows the hosts that are expected, are being set up, or were found in the last "
                (NEW_FOR_DAYS) " days."
            }
            (filter_form(PATH, &self.filters, &[("rack", "Rack", "r7")]))
            section {
                h2 { "Racks" }
                (racks(first_racks))
                @if !more_racks.is_empty() {
                    details { summary { "More racks: " (more_racks.len()) } (racks(more_racks)) }
                }
            }
            @if !self.expected.is_empty() {
                section {
                    h2 { "Still expected" }
                    (table(&expected_heads, self.expected.iter().map(|host| expected_row(host, now)), ""))
                }
            }
            @if !self.hosts.is_empty() {
                section {
                    h2 { "Found, but in setup or in need of attention" }
                    (table(&found_heads, self.hosts.iter().map(|host| found_row(host, now)), ""))
                }
            }
            (next_page(PATH, &self.filters, &self.next))
            section {
                (Command::new("host create --file delivery.xlsx --dry-run").html("Check a new or corrected delivery sheet"))
            }
        }
    }
}

fn racks(racks: &[ArrivingRack]) -> Markup {
    let heads = ["Rack", "Expected", "In setup", "Need attention", "Ready or rented"];
    table(&heads, racks.iter().map(rack_row), "There are no new hosts here.")
}

fn rack_row(ArrivingRack { name, progress }: &ArrivingRack) -> Markup {
    let count = |tone: &str, number: u64| badge(if number == 0 { "empty" } else { tone }, &number.to_string());
    html! {
        td { @if name.is_empty() { span.muted { "no rack" } } @else { (rack_filter(name)) } }
        td.number { (count("late", progress.expected)) }
        td.number { (count("used", progress.in_setup)) }
        td.number { (count("bad", progress.need_attention)) }
        td.number {
            (bar(if progress.is_complete() { "good" } else { "used" }, progress.ready, progress.total(), None))
            (progress.ready) " of " (progress.total())
        }
    }
}

fn expected_row(host: &ExpectedHost, now: Timestamp) -> Markup {
    let bmc = if host.bmc_url.is_empty() { &host.bmc_mac } else { &host.bmc_url };
    html! {
        td.name { (host.name) }
        td { (rack_filter(&host.rack)) }
        td { @if !host.serial.is_empty() { code { (clipped(&host.serial, 64)) } } }
        td { @if !bmc.is_empty() { code { (clipped(bmc, 80)) } } }
        td { (ago(&host.since, now)) }
        td.text { (message(&host.reason, 600)) }
    }
}

fn found_row(host: &HostSummary, now: Timestamp) -> Markup {
    html! {
        td { (host_link(&host.name)) }
        td { (rack_filter(&host.rack)) }
        td { (state_link(&host.state)) }
        td { (ago(&host.state_since, now)) }
        td.text {
            (trouble_badges(host))
            (message(if host.withheld.is_empty() { &host.reason } else { &host.withheld }, 400))
        }
    }
}

fn rack_filter(rack: &str) -> Markup {
    html! { @if !rack.is_empty() { a href=(link(PATH, &[("rack", rack)])) { (clipped(rack, 64)) } } }
}
