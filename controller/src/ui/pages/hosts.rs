//! The list of hosts, by state and selector.

use app::Trouble;
use maud::{Markup, html};
use proto::site::{HostSummary, ListHostsRequest, site_server::Site as _};
use serde::Serialize;
use tonic::{Request, Status};
use types::Timestamp;

use crate::ui::{
    parts::{ROWS, ago, clipped, filter_form, host_link, next_page, state_link, table, trouble_badge},
    route::Filters,
    sources::PageSources,
    view::View,
};

#[derive(Serialize)]
pub(super) struct Hosts {
    hosts: Vec<HostSummary>,
    /// `from` of the next page.
    next: String,
    #[serde(skip)]
    filters: Filters,
}

pub(super) async fn load(sources: &PageSources, filters: Filters) -> Result<Hosts, Status> {
    let (mut hosts, mut next) = (Vec::new(), filters.get("from").to_owned());
    // If few hosts match, the handler's pages are short.
    while hosts.len() < ROWS {
        let mut request =
            ListHostsRequest { page_size: (ROWS - hosts.len()) as u32, page_token: next, ..Default::default() };
        (request.state_prefix, request.selector) =
            (filters.get("state").to_owned(), filters.get("selector").to_owned());
        let page = sources.site.list_hosts(Request::new(request)).await?.into_inner();
        hosts.extend(page.hosts);
        next = page.next_page_token;
        if next.is_empty() {
            break;
        }
    }
    Ok(Hosts { hosts, next, filters })
}

impl View for Hosts {
    fn title(&self) -> String {
        "Hosts".to_owned()
    }

    fn html(&self, now: Timestamp) -> Markup {
        let row = |host: &HostSummary| {
            html! {
                td { (host_link(&host.name)) }
                td { (state_link(&host.state)) }
                td { (ago(&host.state_since, now)) }
                td.name { (host.rack) }
                td.number { (host.dpus_ready) "/" (host.dpus) }
                td.text {
                    @for trouble in Trouble::all_of(host) { (trouble_badge(trouble)) " " }
                    (clipped(if host.withheld.is_empty() { &host.reason } else { &host.withheld }, 240))
                }
            }
        };
        let fields = [("state", "State", "Assigned"), ("selector", "Selector", "name=host-1 or rack=r7")];
        let heads = ["Host", "State", "Entered", "Rack", "DPUs ready", "Reason"];
        html! {
            (filter_form("/hosts", &self.filters, &fields))
            section { (table(&heads, self.hosts.iter().map(row), "There is no such host.")) }
            (next_page("/hosts", &self.filters, &self.next))
        }
    }
}
