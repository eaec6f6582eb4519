//! The hosts that an interlock has stopped, and what the rules have used of their budgets.

use maud::{Markup, html};
use proto::site::{HeldHost, Interlocks, ListHeldHostsRequest};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::{
    api::{site_status, viewer},
    ui::{
        command::Command,
        parts::{ROWS, ago, badge, clipped, host_link, message, next_page, seconds, state_link, table, tenant_link},
        route::Filters,
        sources::PageSources,
        view::View,
    },
};

#[derive(Serialize)]
pub(super) struct HeldHostsPage {
    /// Its `hosts` are those of this page.
    #[serde(flatten)]
    interlocks: Interlocks,
    next: String,
    #[serde(skip)]
    filters: Filters,
}

pub(super) async fn load(sources: &PageSources, filters: Filters) -> Result<HeldHostsPage, Status> {
    let ops = sources.site.ops();
    let mut request = ListHeldHostsRequest::default();
    filters.get("from").clone_into(&mut request.page_token);
    request.page_size = ROWS as u32;
    let page = ops.held_host_page(&viewer(), &request).await.map_err(site_status)?;
    let mut interlocks = ops.list_interlocks(&viewer()).await.map_err(site_status)?;
    interlocks.hosts = page.hosts;
    Ok(HeldHostsPage { interlocks, next: page.next_page_token, filters })
}

impl View for HeldHostsPage {
    fn title(&self) -> String {
        "Held hosts".to_owned()
    }

    fn html(&self, now: Timestamp) -> Markup {
        let site = &self.interlocks;
        let heads = ["Host", "Interlock", "Forbids", "Since", "State", "Tenant", "Why"];
        let none = if site.held_hosts == 0 { "No host is held." } else { "No further host is held." };
        html! {
            p.intro {
                "An interlock holds a host when its rules ask for something that could do harm. "
                "The host continues by itself once the cause is gone."
            }
            div {
                @if site.undeclared {
                    p.notice.late {
                        "The database began empty, and nobody has declared the site new, so no host is changed until its "
                        "primary DPU has reported."
                    }
                }
            }
            section {
                h2 { "What the rules did unasked within " (seconds(site.window_seconds)) }
                dl {
                    dt { "Tenants interrupted" }
                    dd { (budget(site.interruptions, site.max_interruptions, &site.stopped_at, now)) }
                    dt { "Hosts retired" }
                    dd { (budget(site.retirements, site.max_retirements, &site.retirements_stopped_at, now)) }
                }
                @if !site.stopped_at.is_empty() || !site.retirements_stopped_at.is_empty() {
                    (Command::new("interlock resume").html("Give the rules a new budget, after you have corrected them"))
                }
            }
            section {
                h2 { "Held now: " (site.held_hosts) }
                (table(&heads, site.hosts.iter().map(|host| row(host, now)), none))
            }
            (next_page("/held-hosts", &self.filters, &self.next))
        }
    }
}

fn budget(used: u32, allowed: u32, stopped_at: &str, now: Timestamp) -> Markup {
    html! {
        (used) " of " (allowed) " allowed"
        @if !stopped_at.is_empty() { " " (badge("bad", "stopped")) " The rules asked for more " (ago(stopped_at, now)) "." }
    }
}

fn row(held: &HeldHost, now: Timestamp) -> Markup {
    html! {
        td { (host_link(&held.host)) }
        td { (badge("bad", &held.interlock)) }
        td { code { (clipped(&held.action, 64)) } }
        td { (ago(&held.since, now)) }
        td { (state_link(&held.state)) }
        td { (tenant_link(&held.tenant)) }
        td.text { (message(&held.reason, 1_000)) }
    }
}
