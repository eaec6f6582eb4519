//! The hosts that the search box finds. A search that identifies one host leads to its page instead.

use maud::{Markup, html};
use proto::site::{HostMatch, SearchHostsRequest, SearchHostsResponse, site_server::Site as _};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::{
    api::as_viewer,
    ui::{
        parts::{clipped, host_link, state_link, table, tenant_link},
        sources::PageSources,
        view::View,
    },
};

/// Hosts that are listed.
const MAX_MATCHES: u32 = 100;

#[derive(Serialize)]
pub(super) struct SearchPage {
    query: String,
    #[serde(flatten)]
    found: SearchHostsResponse,
}

pub(super) async fn load(sources: &PageSources, query: &str) -> Result<SearchPage, Status> {
    let mut found = SearchHostsResponse::default();
    if !query.is_empty() {
        let request = SearchHostsRequest { query: query.to_owned(), limit: MAX_MATCHES };
        found = sources.site.search_hosts(as_viewer(request)).await?.into_inner();
    }
    Ok(SearchPage { query: query.to_owned(), found })
}

/// The name of the only host that has exactly this MAC, address, serial or instance.
pub(super) async fn exact_host(sources: &PageSources, query: &str) -> Option<String> {
    let found = load(sources, query).await.ok()?.found;
    (found.matches.first()?.exact && !found.host.is_empty()).then_some(found.host)
}

impl View for SearchPage {
    fn title(&self) -> String {
        "Search".to_owned()
    }

    fn html(&self, _now: Timestamp) -> Markup {
        let SearchHostsResponse { matches, total, note, .. } = &self.found;
        let row = |found: &HostMatch| {
            html! {
                td { (host_link(&found.host)) }
                td { (state_link(&found.state)) }
                td { (tenant_link(&found.tenant)) }
                td.text { @if !found.exact { "part of " } (clipped(&found.description, 300)) }
            }
        };
        html! {
            form.filters action="/search" {
                label { span { "Name, MAC, address, serial or instance" } input name="query" value=(self.query); }
                button { "Search" }
            }
            @if !note.is_empty() { p.notice.used { (note) } }
            @if !self.query.is_empty() {
                section { (table(&["Host", "State", "Tenant", "Matched"], matches.iter().map(row), "No host matches.")) }
            }
            @if *total > MAX_MATCHES { p.muted { "The first " (MAX_MATCHES) " of " (total) " hosts that match." } }
        }
    }

    fn redirect(&self) -> Option<String> {
        (!self.found.host.is_empty()).then(|| format!("/hosts/{}", self.found.host))
    }
}
