//! One host. The page leads with what is wrong, why, and what to do. What is fine is folded away below that.

mod boots;
mod commands;
mod dpus;
mod evidence;
mod hardware;
mod machine;
mod panel;
mod problems;
mod sensors;
mod timeline;
mod why;
mod wipes;

use app::{Trouble, dpu_health::silence_limit, trouble::is_in_emergency};
use maud::{Markup, html};
use proto::site::{
    Explanation, HostDetail, HostHistoryRequest, HostRef, HostSummary, ListWipesRequest, Wipe, site_server::Site as _,
};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use self::{
    panel::{Condition, Panel},
    problems::Problems,
};
use crate::{
    api::{as_viewer, site_status},
    ui::{
        parts::{
            ago, badge, clipped, instance_link, message, pack_link, rack_link, seconds, state_link, tenant_link,
            trouble_badges,
        },
        proposal::Action,
        route::link,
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
    suggestions: Vec<Markup>,
    /// It is empty for a visitor who cannot act.
    #[serde(skip)]
    actions: Vec<Action>,
}

pub(super) async fn load(sources: &PageSources, name: &str, may_act: bool) -> Result<HostPage, Status> {
    let cache = sources.view().await?;
    let record = match cache.find_machine(name) {
        Some(record) => record,
        None => {
            if let Some(expected) = sources.expected().await?.hosts.iter().find(|host| host.name == name) {
                let reason = clipped(&expected.reason, 600);
                return Err(Status::not_found(format!("{name} is expected, but not a host yet: {reason}")));
            }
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
    let request = ListWipesRequest { host: host.clone(), page_size: wipes::MAX_WIPES, ..Default::default() };
    let wipes = sources.site.list_wipes(as_viewer(request)).await?.into_inner().wipes;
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
    app::trouble::sort_by_gravity(&mut detail.alerts, &rules);
    detail.alerts.truncate(MAX_ALERTS);
    let trouble = Trouble::of(&summary);
    let silent_before = now.before(silence_limit(&rules));
    let read = match sources.bmc_query(&record) {
        Some(query) => sources.bmc_readings.of(query, &record).await,
        None => None,
    };
    let mut offered = Vec::new();
    if may_act {
        let has_read_off = !app::power::is_watched(&record) && read.as_ref().is_some_and(|read| read.power == "off");
        offered = Action::offered(&record, &summary, has_read_off, sources.site.ops().passable_steps(&record));
    }
    Ok(HostPage {
        actions: offered,
        verdict: verdict(&explanation, &summary),
        trouble,
        planned: is_planned(&summary, &record, &rules),
        machine: machine::Machine::new(&record, detail.hardware.as_ref(), read),
        instance_name: record.instance.as_ref().map(|instance| instance.metadata.name.clone()).unwrap_or_default(),
        tenant: record.instance.as_ref().map(|instance| instance.tenant.clone()).unwrap_or_default(),
        failure: record.life.failure.as_ref().map(|failure| failure.cause.clone()),
        rule_texts: explanation.arms.iter().map(|arm| why::rule_text(&rules, arm)).collect(),
        dpus: detail.dpus.drain(..).map(|status| dpus::DpuCard::new(status, &record, silent_before)).collect(),
        timeline: timeline::entries(&summary, history.into_inner(), actions, &detail.alerts, &rules, now),
        suggestions: commands::suggestions(&record, &summary, &detail),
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

fn verdict(seen: &Explanation, summary: &HostSummary) -> String {
    let Explanation { host, state, next_state, reason, .. } = seen;
    let is_only_waiting = seen.outcome == "wait" && seen.action_error.is_empty() && seen.withheld.is_empty();
    let sentence = match seen.outcome.as_str() {
        _ if is_in_emergency(summary) || (is_only_waiting && summary.reason == *reason) => {
            format!("{host} is in {state}: {}", summary.headline)
        }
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
        let problems = Problems {
            host: &self.summary,
            detail: &self.detail,
            failure: self.failure.as_deref(),
            bmc_fault: &self.machine.bmc_fault,
        };
        let problems = problems.items(now);
        let panels = self.panels(now);
        let tone = match self.trouble {
            _ if is_in_emergency(&self.summary) && !self.planned => "bad",
            Some(trouble) if !self.planned => trouble.tone(),
            _ => "used",
        };
        html! {
            p class={ "notice verdict " (tone) } {
                @if self.planned { (planned_badge()) " " }
                (trouble_badges(&self.summary))
                (message(&self.verdict, self.verdict.len()))
            }
            @if !self.actions.is_empty() {
                div.actions { @for action in &self.actions { (action.link(&self.summary.name)) } }
            }
            div.columns {
                @if !problems.is_empty() {
                    section { h2 { "What is wrong" } ul.problems { @for problem in &problems { li { (problem) } } } }
                }
                @if self.trouble.is_some() || !problems.is_empty() || !self.suggestions.is_empty() {
                    section {
                        h2 { "What you can do" }
                        @for suggestion in &self.suggestions { (suggestion) }
                        (commands::explain(&self.summary.name))
                    }
                }
            }
            div { (panel::leading(&panels)) }
            div.columns {
                section { h2 { "Host" } (self.facts(now)) }
                section { h2 { "Machine" } (self.machine.html(&self.summary.machine_id, now)) }
            }
            (panel::folded(&panels))
        }
    }
}

impl HostPage {
    /// Returns a place for each topic. It is empty if the host has nothing on that topic.
    fn panels(&self, now: Timestamp) -> Vec<Option<Panel>> {
        let name = &self.summary.name;
        let mut panels = vec![self.rule_panel()];
        panels.extend(self.dpus.iter().map(|dpu| Some(dpu.panel(now))));
        panels.extend([
            self.parts.as_ref().map(|parts| parts.panel(name, now)),
            self.infiniband_panel(),
            Some(hardware::panel(self.detail.hardware.as_ref(), now)),
            Some(wipes::panel(name, &self.wipes)),
            self.measured_boot.as_ref().map(|boot| evidence::boot(name, boot, now)),
            self.validation.as_ref().map(|run| evidence::validation(name, run, now)),
            boots::console(&self.console),
            boots::image_log(name, &self.image_log),
            boots::cycles(&self.cycles),
            Some(timeline::panel(name, &self.timeline)),
            Some(commands::panel(name)),
        ]);
        panels
    }

    /// The deciding rule leads the page if it explains why the host gets nowhere.
    fn rule_panel(&self) -> Option<Panel> {
        let decision = &self.explanation;
        if decision.arms.is_empty() {
            return None;
        }
        let condition = if decision.held.is_some() {
            Condition::Wrong("stopped by an interlock".to_owned())
        } else if decision.outcome == "error" || !decision.action_error.is_empty() {
            Condition::Wrong("ends in an error".to_owned())
        } else if self.trouble == Some(Trouble::NeedsOperator) {
            Condition::Neutral("waits for an operator".to_owned())
        } else if !decision.gate.is_empty() || self.summary.above_sla {
            Condition::Doubtful("makes the host wait".to_owned())
        } else {
            Condition::Neutral("its text and its facts".to_owned())
        };
        Some(Panel::new("rule", "Deciding rule", condition, why::html(decision, &self.rule_texts)))
    }

    fn infiniband_panel(&self) -> Option<Panel> {
        let ports = &self.infiniband;
        if ports.is_empty() {
            return None;
        }
        let condition = match ports.iter().filter_map(super::infiniband::port_tone).count() {
            0 => Condition::Neutral(format!("ports: {}", ports.len())),
            unwanted => Condition::Doubtful(format!("{unwanted} of {} ports not as wanted", ports.len())),
        };
        Some(Panel::new("infiniband", "InfiniBand", condition, super::infiniband::ports(ports, "")))
    }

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
                dt { "Rules" } dd {
                    (pack_link(&self.explanation.pack_hash)) @if self.explanation.canary {
                        " " (badge("used", "canary"))
                    }
                }
            }
        }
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
