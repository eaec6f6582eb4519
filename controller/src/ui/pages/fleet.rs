//! The whole site at a glance: what is wrong, and the map of the active rules with the hosts in each state.

use std::sync::Arc;

use app::{MapLayout, StateCount, StateCounts, Trouble, dpu_health::silence_limit};
use maud::{Markup, html};
use rules::StatePath;
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use super::{
    attention::{self, Attention},
    capacity::Capacity,
};
use crate::ui::{
    expected::ExpectedCount,
    parts::{EXPIRES_SOON, badge, bar, clipped, expiry, hosts, pack_link, state_link, table, trouble_title},
    route::{Filters, link},
    runbooks::runbook,
    sources::PageSources,
    urgency::Urgency,
    view::{View, unavailable},
};

#[derive(Serialize)]
pub(super) struct Fleet {
    /// The top state that the map and `total` are about; empty for all.
    top: String,
    total: StateCount,
    states: StateCounts,
    instances: u64,
    dpus: u64,
    dpus_reporting: u64,
    first_dpu_certificate_end: Option<i64>,
    database_writable: bool,
    rules: String,
    rules_refusal: Option<String>,
    canary_hosts: u64,
    /// Hosts that need attention and keep a tenant waiting.
    tenants_waiting: u64,
    held_hosts: u64,
    #[serde(flatten)]
    expected: ExpectedCount,
    /// `None` for a top state.
    capacity: Option<Capacity>,
    /// `None` for a top state. Programs read it from its own page.
    #[serde(skip)]
    attention: Option<Attention>,
    #[serde(skip)]
    map: Option<Arc<MapLayout>>,
    #[serde(skip)]
    at: Timestamp,
}

pub(super) async fn load(sources: &PageSources, filters: &Filters) -> Result<Fleet, Status> {
    let (top, rules) = (filters.get("top"), sources.packs.rules());
    let (active, census) = (rules.current(), sources.census().await?);
    let stats = sources.store.stats(Timestamp::now().before(silence_limit(&active))).await.map_err(unavailable)?;
    Ok(Fleet {
        top: top.to_owned(),
        total: census.states.within(top),
        states: census.states.clone(),
        instances: stats.instances,
        dpus: stats.dpus,
        dpus_reporting: stats.dpus_heard,
        first_dpu_certificate_end: stats.first_certificate_end,
        database_writable: sources.store.writing().works(),
        rules: active.hash().to_owned(),
        rules_refusal: rules.offers().refusal,
        canary_hosts: rules.canary_hosts() as u64,
        tenants_waiting: census.racks.values().filter_map(|rack| rack.attention.get(&Urgency::TenantWaits)).sum(),
        held_hosts: census.held_hosts,
        expected: census.expected.count(""),
        capacity: if top.is_empty() { Some(Capacity::of(&census)) } else { None },
        attention: if top.is_empty() { Some(attention::load(sources, Filters::default()).await?) } else { None },
        map: sources.maps.of(active, top).await?,
        at: census.at,
    })
}

impl View for Fleet {
    fn title(&self) -> String {
        if self.top.is_empty() { "Fleet".to_owned() } else { format!("Fleet: {}", self.top) }
    }

    fn read_at(&self) -> Option<Timestamp> {
        Some(self.at)
    }

    fn html(&self, now: Timestamp) -> Markup {
        let target = |path: &str, has_states: bool| match has_states {
            true => link("/fleet", &[("top", path)]),
            false => link("/hosts", &[("state", path)]),
        };
        let is_shown = |state: &str| self.top.is_empty() || StatePath::from(state).is_within(&self.top);
        let rows = self.states.iter().filter(|(state, _)| is_shown(state)).map(|(state, count)| self.row(state, count));
        let states = html! {
            section { h2 { "Hosts by state" } (table(&["State", "Hosts", "Attention"], rows, "There are no hosts.")) }
        };
        html! {
            div { (self.notices(now)) }
            div { @if let Some(attention) = &self.attention { (attention.in_brief()) } }
            (self.tiles())
            @if let Some(capacity) = &self.capacity { (capacity.html()) }
            (states)
            section {
                h2 { "States of the rules " (pack_link(&self.rules)) }
                @match &self.map {
                    Some(map) => { div.scrolls { (map.element(&self.states, &target)) } }
                    None => { p { "These rules cannot be drawn." } }
                }
                p.muted {
                    "Hover over a state to see its transitions, or over an arrow for its conditions. "
                    "Dashed arrows follow failures. "
                    @if !self.top.is_empty() { a href="/fleet" { "All states" } }
                }
            }
        }
    }
}

impl Fleet {
    fn notices(&self, now: Timestamp) -> Markup {
        let soon = now.after(EXPIRES_SOON).since_epoch().as_secs().cast_signed();
        html! {
            @if self.tenants_waiting > 0 {
                p.notice.bad { a href="/attention?urgency=tenant_waits" { "Tenants wait for " (hosts(self.tenants_waiting)) } "." }
            }
            @if !self.database_writable {
                p.notice.bad { "The database cannot be written: nothing changes until it can. " (runbook("SiteControllerDatabaseNotWritable")) }
            }
            @if self.held_hosts > 0 {
                p.notice.bad { a href="/held-hosts" { "Interlocks hold " (hosts(self.held_hosts)) } "." }
            }
            (self.expected.notice())
            @if let Some(refusal) = &self.rules_refusal {
                p.notice.late { a href="/rules" { "The last rules were refused" } ": " (clipped(refusal, 300)) " " (runbook("RulesStale")) }
            }
            @if let Some(end) = self.first_dpu_certificate_end.filter(|end| *end < soon) {
                p.notice.late { a href="/certificates" { "The certificate of a DPU" } " " (expiry(end, now)) " " (runbook("DpuCertificateExpires")) }
            }
            @if self.canary_hosts > 0 {
                p.notice.used { a href="/rules" { "A canary" } " is testing new rules on " (hosts(self.canary_hosts)) "." }
            }
        }
    }

    fn tiles(&self) -> Markup {
        html! {
            div.tiles {
                a.tile.uncounted href=(link("/hosts", &[("state", &self.top)])) {
                    strong { (self.total.hosts) } "Hosts"
                }
                @for trouble in Trouble::ALL {
                    @let number = self.total.troubles.get(&trouble).copied().unwrap_or_default();
                    a class={ "tile " (if number == 0 { "empty" } else { trouble.tone() }) }
                        href=(hosts_in_trouble(trouble, &self.top)) {
                        strong { (number) } (trouble_title(trouble))
                    }
                }
                @if self.top.is_empty() {
                    a.tile.uncounted href="/instances" { strong { (self.instances) } "Instances" }
                    a class={ "tile " (if self.dpus_reporting < self.dpus { "late" } else { "empty" }) }
                        href=(if self.dpus_reporting < self.dpus { "/dpus?status=silent" } else { "/dpus" }) {
                        strong { (self.dpus.saturating_sub(self.dpus_reporting)) } "of " (self.dpus) " DPUs not reporting"
                    }
                }
            }
        }
    }

    fn row(&self, state: &str, count: &StateCount) -> Markup {
        html! {
            td { (state_link(state)) }
            td.number { (bar("used", count.hosts, self.total.hosts, None)) (count.hosts) }
            td {
                @for (trouble, number) in &count.troubles {
                    a href=(hosts_in_trouble(*trouble, state)) {
                        (badge(trouble.tone(), &format!("{number} {}", trouble.words())))
                    }
                    " "
                }
            }
        }
    }
}

fn hosts_in_trouble(trouble: Trouble, state: &str) -> String {
    link("/attention", &[("trouble", trouble.name()), ("state", state)])
}
