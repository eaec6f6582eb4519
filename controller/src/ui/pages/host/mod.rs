//! One host: the verdict in a sentence, what to do, why the rules decide so, its DPUs, and how it got here.

mod boots;
mod commands;
mod dpus;
mod evidence;
mod hardware;
mod machine;
mod sensors;
mod timeline;
mod why;

use app::Trouble;
use maud::{Markup, html};
use proto::site::{
    Alert, Explanation, HostDetail, HostHistoryRequest, HostRef, HostSummary, ListWipesRequest, Wipe,
    site_server::Site as _,
};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::{
    api::{as_viewer, site_status},
    ui::{
        parts::{
            ago, badge, clipped, instance_link, pack_link, rack_link, seconds, state_link, table, tenant_link,
            trouble_badge,
        },
        route::link,
        runbooks::runbook_link,
        sources::PageSources,
        urgency::{is_planned, planned_badge},
        view::View,
    },
};

/// Alerts that are shown.
const MAX_ALERTS: usize = 30;

#[derive(Serialize)]
pub(super) struct HostPage {
    verdict: String,
    trouble: Option<Trouble>,
    summary: HostSummary,
    /// Whether it is out of service for planned work.
    planned: bool,
    machine: machine::Machine,
    tenant: String,
    instance_name: String,
    /// The recorded cause of its failure.
    failure: Option<String>,
    /// Without the summary, the DPUs and the actions, which are in the other fields.
    detail: HostDetail,
    explanation: Explanation,
    /// For each arm of the explanation.
    rule_texts: Vec<String>,
    dpus: Vec<dpus::DpuCard>,
    timeline: Vec<timeline::Entry>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    wipes: Vec<Wipe>,
    /// The last lines that were recorded while no tenant had it.
    #[serde(skip_serializing_if = "String::is_empty")]
    console: String,
    /// `None` if the site does not read sensors.
    #[serde(skip_serializing_if = "Option::is_none")]
    parts: Option<sensors::PartFaults>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    infiniband: Vec<proto::site::FabricPort>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    cycles: Vec<proto::site::Cycle>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    image_log: Vec<proto::site::ImageLogLine>,
    #[serde(skip_serializing_if = "Option::is_none")]
    measured_boot: Option<proto::site::HostAttestation>,
    #[serde(skip_serializing_if = "Option::is_none")]
    validation: Option<proto::site::ValidationRun>,
    #[serde(skip)]
    commands: Vec<commands::Suggestion>,
    #[serde(skip)]
    planned_work: commands::Suggestion,
}

pub(super) async fn load(sources: &PageSources, name: &str) -> Result<HostPage, Status> {
    let cache = sources.view().await?;
    let record = match cache.find_machine(name) {
        Some(record) => record,
        None => {
            if let Some(deleted) = sources.site.ops().deleted_host_error(name).await {
                return Err(site_status(deleted));
            }
            let found = super::search::exact_host(sources, name).await.and_then(|host| cache.find_machine(&host));
            found.ok_or_else(|| Status::not_found(format!("There is no host `{name:.80}`.")))?
        }
    };
    let (rules, host) = (sources.packs.rules().of(&record), record.host.id.to_string());
    let mut detail = sources.site.get_host(as_viewer(HostRef { host: host.clone() })).await?.into_inner();
    let explanation = sources.site.explain_host(as_viewer(HostRef { host: host.clone() })).await?.into_inner();
    let mut wipes = Vec::new();
    if detail.hardware.is_some() {
        let request = ListWipesRequest { host: host.clone(), page_size: hardware::MAX_WIPES, ..Default::default() };
        wipes = sources.site.list_wipes(as_viewer(request)).await?.into_inner().wipes;
    }
    let mut image_log = sources.site.get_image_log(as_viewer(HostRef { host: host.clone() })).await?.into_inner().lines;
    image_log.drain(..image_log.len().saturating_sub(boots::MAX_LINES));
    let mut measured_boot = None;
    if sources.packs.switches().measured_boot {
        let shown = sources.site.get_host_attestation(as_viewer(HostRef { host: host.clone() })).await?.into_inner();
        measured_boot = (!shown.at.is_empty()).then_some(shown);
    }
    let validations = sources.site.list_validations(as_viewer(HostRef { host: host.clone() })).await?.into_inner();
    let mut history =
        sources.site.get_host_history(as_viewer(HostHistoryRequest { host, ..Default::default() })).await?;
    let cycles = std::mem::take(&mut history.get_mut().cycles);
    let (summary, now) = (detail.summary.take().unwrap_or_default(), Timestamp::now());
    let actions = std::mem::take(&mut detail.actions);
    detail.alerts.truncate(MAX_ALERTS);
    let trouble = Trouble::of(&summary);
    let read = match sources.site.bmc_query() {
        Some(query) => sources.bmc_readings.of(query, &record, &rules).await,
        None => None,
    };
    Ok(HostPage {
        verdict: verdict(&explanation),
        trouble,
        planned: is_planned(&summary, &record, &rules),
        machine: machine::Machine::new(&record, detail.hardware.as_ref(), read),
        instance_name: record.instance.as_ref().map(|instance| instance.metadata.name.clone()).unwrap_or_default(),
        tenant: record.instance.as_ref().map(|instance| instance.tenant.clone()).unwrap_or_default(),
        failure: record.life.failure.as_ref().map(|failure| failure.cause.clone()),
        rule_texts: explanation.arms.iter().map(|arm| why::rule_text(&rules, arm)).collect(),
        dpus: detail.dpus.drain(..).map(|status| dpus::DpuCard::new(status, &record)).collect(),
        timeline: timeline::entries(&summary, history.into_inner(), actions, &detail.alerts, &rules, now),
        commands: commands::suggestions(&record, &detail, trouble),
        planned_work: commands::planned_work(&record.host.name, rules.purposes()),
        wipes,
        console: console_tail(sources, &record).await?,
        parts: sources.packs.switches().sensors.then(|| sensors::PartFaults::of(&record)),
        infiniband: super::infiniband::load(sources, record.host.id.as_str()).await?.ports,
        cycles,
        image_log,
        measured_boot,
        validation: validations.runs.into_iter().next(),
        summary,
        detail,
        explanation,
    })
}

fn verdict(seen: &Explanation) -> String {
    let Explanation { host, state, next_state, reason, .. } = seen;
    let sentence = match seen.outcome.as_str() {
        _ if !seen.action_error.is_empty() => {
            format!("{host} stays in {state}, as an action failed: {}", seen.action_error)
        }
        "go" if next_state.is_empty() => format!("{host} is being deleted"),
        "go" if !seen.work.is_empty() => format!("{host} goes to {next_state} once services have done their work"),
        "go" => format!("{host} is going from {state} to {next_state}"),
        "error" => format!("{host} stays in {state} with an error: {reason}"),
        _ if !seen.withheld.is_empty() => format!("{host} is {state}, but cannot be allocated: {}", seen.withheld),
        _ => format!("{host} is in {state}: {reason}"),
    };
    clipped(&sentence, 1_000)
}

impl View for HostPage {
    fn title(&self) -> String {
        self.summary.name.clone()
    }

    fn html(&self, now: Timestamp) -> Markup {
        html! {
            p class={ "notice verdict " (self.trouble.filter(|_| !self.planned).map_or("used", Trouble::tone)) } {
                @if self.planned { (planned_badge()) " " }
                @for trouble in Trouble::all_of(&self.summary) { (trouble_badge(trouble)) " " }
                (self.verdict)
            }
            div.columns.three {
                section { h2 { "Host" } (self.facts(now)) }
                section { h2 { "Machine" } (self.machine.html(self.wipes.first(), now)) }
                section { h2 { "Commands" } (commands::html(&self.summary.name, &self.commands, &self.planned_work)) }
            }
            div {
                @if !self.detail.alerts.is_empty() {
                    section {
                        h2 { "Alerts" }
                        (table(&["Probe", "On", "Since", "Message", "Classifications", "Source"],
                            self.detail.alerts.iter().map(|it| alert(it, now)), ""))
                    }
                }
            }
            div { @if let Some(parts) = &self.parts { (parts.html(&self.summary.name, now)) } }
            div { @if !self.infiniband.is_empty() { section { h2 { a href="/infiniband" { "InfiniBand" } } (super::infiniband::ports(&self.infiniband, "")) } } }
            div { @if !self.console.is_empty() { section id="console" { h2 { "Console" } pre { (self.console) } } } }
            section { h2 { "Rule evaluation" } (why::html(&self.explanation, &self.rule_texts)) }
            div.columns { @for dpu in &self.dpus { (dpu.html(now)) } }
            div { @if let Some(found) = &self.detail.hardware { (hardware::html(found, &self.wipes, now)) } }
            div { @if let Some(boot) = &self.measured_boot { (evidence::boot(&self.summary.name, boot, now)) } }
            div { @if let Some(run) = &self.validation { (evidence::validation(&self.summary.name, run, now)) } }
            div { (boots::html(&self.summary.name, &self.cycles, &self.image_log)) }
            section {
                h2 { "Timeline" }
                (timeline::html(&self.timeline))
                p { a href=(link("/events", &[("host", &self.summary.name)])) { "Its audit events" } }
            }
        }
    }
}

impl HostPage {
    fn facts(&self, now: Timestamp) -> Markup {
        let (host, detail) = (&self.summary, &self.detail);
        let mut labels: Vec<_> = host.labels.iter().map(|(key, value)| format!("{key}={value}")).collect();
        labels.extend((!host.instance_type.is_empty()).then(|| format!("instance_type={}", host.instance_type)));
        labels.sort();
        html! {
            dl {
                dt { "State" } dd { (state_link(&host.state)) }
                dt { "Entered" }
                dd {
                    (ago(&host.state_since, now))
                    @if host.sla_seconds > 0 { ", limit " (seconds(host.sla_seconds)) }
                    @if host.above_sla { " " (badge("late", "over time limit")) }
                }
                @if let Some(cause) = &self.failure { dt { "Failure" } dd { (badge("bad", cause)) } }
                @if host.quarantined {
                    dt { "Quarantine" } dd {
                        @if !host.quarantine_waits_for.is_empty() { "Not in effect yet: it waits for " (host.quarantine_waits_for) ". " }
                        @else if host.quarantine_leaves_open.is_empty() { "All traffic is blocked. " }
                        @else { "Traffic is blocked, except " (host.quarantine_leaves_open) ". " }
                        (clipped(&detail.quarantine_reason, 500))
                    }
                }
                @for request in &host.requests {
                    dt { "Requested" }
                    dd { code { (request.kind) } " " (ago(&request.since, now)) " " (clipped(&request.author, 64))
                        "; waits for " (clipped(&request.waits_for, 400))
                    }
                }
                @for order in &detail.work {
                    dt { "Waits for work" }
                    dd {
                        a href=(link("/work", &[("host", &host.name)])) { code { (order.action) } } ", offered " (ago(&order.offered_at, now)) ", "
                        (order.status) " " (clipped(&order.holder, 64))
                        @if !order.progress.is_empty() { ": " (clipped(&order.progress, 1_000)) }
                    }
                }
                dt { "Tenant" }
                dd {
                    @if host.instance_id.is_empty() { "none" } @else {
                        (tenant_link(&self.tenant)) ", instance " (instance_link(&host.instance_id, &self.instance_name))
                    }
                }
                dt { "Network" } dd { @if detail.use_admin_network { "admin" } @else { "the tenant's" } }
                @if let Some(choice) = &self.explanation.boots {
                    dt { "Boots" } dd { (why::boot_choice(choice, &self.explanation.pack_hash)) }
                }
                @if !self.explanation.lasting_counters.is_empty() {
                    dt { "Counters" } dd { (app::explanation::counters_in_words(&self.explanation)) }
                }
                @if !labels.is_empty() {
                    dt { "Labels" } dd {
                        @for label in &labels { a href=(link("/hosts", &[("selector", label)])) { (label) } " " }
                    }
                }
                @if !host.rack.is_empty() { dt { "Rack" } dd { (rack_link(&host.rack)) } }
                dt { "Machine id" } dd { code { (host.machine_id) } }
                dt { "Rules" } dd {
                    (pack_link(&self.explanation.pack_hash)) @if self.explanation.canary {
                        " " (badge("used", "canary"))
                    }
                }
            }
        }
    }
}

fn alert(alert: &Alert, now: Timestamp) -> Markup {
    html! {
        td { strong { (runbook_link(&alert.probe)) } " " (clipped(&alert.target, 64)) }
        td.name { @if alert.dpu.is_empty() { "the host" } @else { (alert.dpu) } }
        td { @if !alert.since.is_empty() { (ago(&alert.since, now)) } }
        td.text { (clipped(&alert.message, 400)) }
        td {
            (clipped(&alert.classifications.join(", "), 160))
            @if !alert.undeclared.is_empty() { " " (badge("late", "undeclared probe or classification")) }
        }
        td { (clipped(&alert.source, 80)) }
    }
}

async fn console_tail(sources: &PageSources, record: &fleet::HostRecord) -> Result<String, tonic::Status> {
    const LINES: usize = 40;
    const LINE_LENGTH: usize = 200;
    if !sources.packs.switches().consoles {
        return Ok(String::new());
    }
    let request = as_viewer(proto::site::HostRef { host: record.host.id.to_string() });
    let text = sources.site.get_host_console_log(request).await?.into_inner().text;
    let lines: Vec<String> = text.lines().rev().take(LINES).map(|line| types::first_chars(line, LINE_LENGTH)).collect();
    Ok(Vec::from_iter(lines.into_iter().rev()).join("\n"))
}
