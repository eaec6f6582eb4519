//! The hosts that need a person, grouped by why. Tenants who wait come first and planned work last; within each, the worst
//! trouble and then the largest group.

use std::collections::{BTreeMap, BTreeSet};

use app::Trouble;
use maud::{Markup, html};
use proto::site::ClaimFinding;
use rules::StatePath;
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::ui::{
    census::TroubledHost,
    expected::ExpectedCount,
    parts::{
        ROWS, ago, badge, filter_form, host_link, hosts, instance_link, message, next_page, next_row, rack_link,
        state_link, table, tenant_link, trouble_badge,
    },
    route::Filters,
    runbooks::runbook_link,
    sources::PageSources,
    urgency::{Urgency, planned_badge},
    view::View,
};

/// Groups on a page, and hosts of each while there are several.
const GROUPS: usize = 25;
const EXAMPLES: usize = 4;

/// The front page shows so many groups.
const GROUPS_IN_BRIEF: usize = 5;

#[derive(Serialize)]
pub(super) struct Attention {
    /// In all groups that match, also those on other pages.
    hosts: u64,
    hosts_by_urgency: BTreeMap<Urgency, u64>,
    groups: Vec<Group>,
    /// The findings of the table of claims, which are about the site rather than a host.
    claim_findings: Vec<ClaimFinding>,
    #[serde(flatten)]
    expected: ExpectedCount,
    /// `from` of the next page: of groups, or of hosts if only one group matches.
    next: String,
    #[serde(skip)]
    filters: Filters,
    #[serde(skip)]
    at: Timestamp,
}

#[derive(Serialize)]
struct Group {
    urgency: Urgency,
    trouble: Trouble,
    reason: String,
    count: u64,
    /// Number of racks that its hosts are in, and of hosts with a tenant.
    racks: usize,
    with_tenant: usize,
    hosts: Vec<TroubledHost>,
}

pub(super) async fn load(sources: &PageSources, filters: Filters) -> Result<Attention, Status> {
    let (census, from) = (sources.census().await?, filters.number("from")?);
    let (wanted, known) = (filters.get("trouble"), Trouble::ALL.map(Trouble::name));
    if !wanted.is_empty() && !known.contains(&wanted) {
        return Err(Status::invalid_argument(format!(
            "There is no trouble `{wanted:.80}`{}",
            types::did_you_mean(wanted, &known)
        )));
    }
    let is = |name: &str, value: &str| filters.allows(name, value);
    if !Urgency::ALL.iter().any(|urgency| is("urgency", urgency.name())) {
        let names = Urgency::ALL.map(Urgency::name).join(", ");
        return Err(Status::invalid_argument(format!("urgency: expected one of {names}")));
    }
    // A state's whole name does not select those that only start with it, so the counts are those of the Fleet page.
    let state = filters.get("state");
    let is_whole = !state.is_empty() && census.states.within(state).hosts > 0;
    let is_in_state = |own: &str| if is_whole { StatePath::from(own).is_within(state) } else { own.starts_with(state) };
    let is_wanted = |host: &&TroubledHost| {
        (wanted.is_empty() || host.troubles.iter().any(|trouble| trouble.name() == wanted))
            && is_in_state(&host.state)
            && is("rack", &host.rack)
            && is("tenant", &host.tenant)
    };
    let mut found: Vec<_> = (census.groups.iter())
        .filter(|((urgency, _), _)| is("urgency", urgency.name()))
        // With a reason, the trouble names one group. Alone, it selects every host that has it.
        .filter(|((_, group), _)| {
            filters.get("reason").is_empty() || (is("trouble", group.trouble.name()) && is("reason", &group.reason))
        })
        .map(|(key, hosts)| (key, hosts.iter().filter(is_wanted).collect::<Vec<_>>()))
        .filter(|(_, hosts)| !hosts.is_empty())
        .collect();
    found.sort_by_key(|((urgency, group), hosts)| {
        (*urgency, !hosts.iter().any(|host| host.is_in_emergency), group.rank(hosts.len()))
    });
    let mut hosts_by_urgency = BTreeMap::<Urgency, u64>::new();
    for ((urgency, _), hosts) in &found {
        *hosts_by_urgency.entry(*urgency).or_default() += hosts.len() as u64;
    }
    let (first_group, first_host, listed, next) = match found.as_slice() {
        [(_, hosts)] => (0, from, ROWS, next_row(from, hosts.len())),
        groups if from.saturating_add(GROUPS) < groups.len() => (from, 0, EXAMPLES, (from + GROUPS).to_string()),
        _ => (from, 0, EXAMPLES, String::new()),
    };
    let groups = found.iter().skip(first_group).take(GROUPS).map(|((urgency, group), hosts)| Group {
        urgency: *urgency,
        trouble: group.trouble,
        reason: group.reason.clone(),
        count: hosts.len() as u64,
        racks: hosts.iter().map(|host| &host.rack).filter(|rack| !rack.is_empty()).collect::<BTreeSet<_>>().len(),
        with_tenant: hosts.iter().filter(|host| !host.tenant.is_empty()).count(),
        hosts: hosts.iter().skip(first_host).take(listed).map(|host| (*host).clone()).collect(),
    });
    let (hosts, groups) = (found.iter().map(|(_, hosts)| hosts.len() as u64).sum(), groups.collect());
    let claim_findings =
        sources.site.ops().last_claim_findings().map(|found| found.findings.clone()).unwrap_or_default();
    let expected = census.expected.count(filters.get("rack"));
    Ok(Attention { hosts, expected, claim_findings, hosts_by_urgency, groups, next, filters, at: census.at })
}

impl View for Attention {
    fn title(&self) -> String {
        "Attention".to_owned()
    }

    fn read_at(&self) -> Option<Timestamp> {
        Some(self.at)
    }

    fn html(&self, now: Timestamp) -> Markup {
        let fields = [("state", "State", "a state or a group"), ("rack", "Rack", "r7"), ("tenant", "Tenant", "acme")];
        let is_filtered = ["urgency", "trouble", "reason", "state", "rack", "tenant"]
            .iter()
            .any(|name| !self.filters.get(name).is_empty());
        html! {
            (self.expected.notice())
            (filter_form("/attention", &self.filters, &fields))
            @for finding in &self.claim_findings { p.notice.bad { (finding.message) ": " (finding.remedy) } }
            @match (self.hosts, is_filtered) {
                (0, false) if !self.expected.is_zero() => { p { "No other host needs attention." } }
                (0, false) => { p.notice.good.verdict { "No host needs attention." } }
                (number, false) => { p { (hosts(number)) " in all." } }
                (number, true) => { p { (hosts(number)) " with these filters. " a href="/attention" { "Show all" } } }
            }
            @for (urgency, number) in &self.hosts_by_urgency {
                h2 class={ "urgency " (urgency.tone()) } {
                    a href=(self.filters.link("/attention", &[("urgency", urgency.name()), ("from", "")])) { (urgency.title()) }
                    " " span.muted { (hosts(*number)) }
                }
                @for group in self.groups.iter().filter(|group| group.urgency == *urgency) { (self.group(group, now)) }
            }
            (next_page("/attention", &self.filters, &self.next))
        }
    }
}

impl Attention {
    /// Returns the first groups in a line each, for the front page. Emergencies lead, and planned work needs nobody.
    pub(super) fn in_brief(&self) -> Markup {
        let mut groups = Vec::from_iter(self.groups.iter().filter(|group| group.urgency != Urgency::Planned));
        groups.sort_by_key(|group| !group.hosts.iter().any(|host| host.is_in_emergency));
        html! {
            @if !groups.is_empty() {
                section id="needs-a-person" {
                    h2 { "What needs a person" }
                    ul.problems {
                        @for group in groups.iter().take(GROUPS_IN_BRIEF) {
                            li {
                                @if group.hosts.iter().any(|host| host.is_in_emergency) { (badge("bad", "Urgent")) " " }
                                (trouble_badge(group.trouble)) " " (message(&group.reason, 200)) ": "
                                @for host in group.hosts.iter().take(EXAMPLES) { (host_link(&host.name)) " " }
                                @if group.count > EXAMPLES as u64 { "and " (group.count - EXAMPLES as u64) " more" }
                            }
                        }
                    }
                    p { a href="/attention" { "All that needs attention" } }
                }
            }
        }
    }

    fn group(&self, group: &Group, now: Timestamp) -> Markup {
        let row = |host: &TroubledHost| {
            html! {
                td { (host_link(&host.name)) }
                td { (state_link(&host.state)) }
                td { (ago(&host.state_since, now)) }
                td { (rack_link(&host.rack)) }
                td { (tenant_link(&host.tenant)) }
                td.text {
                    @for trouble in host.troubles.iter().skip(1) { (trouble_badge(*trouble)) " " }
                    @if host.reason != group.reason { (message(&host.reason, 1_000)) " " }
                    @for probe in &host.alerts { (runbook_link(probe)) " " }
                    @if !host.reason.contains(&host.alert_message) { (host.alert_message) }
                    @if let Some(instance) = &host.instance {
                        div { "Instance " (instance_link(&instance.id, &instance.name)) " " (instance.seen.html()) }
                    }
                }
            }
        };
        let only = [
            ("urgency", group.urgency.name()),
            ("trouble", group.trouble.name()),
            ("reason", &group.reason),
            ("from", ""),
        ];
        html! {
            section.group {
                h3 {
                    @if group.urgency == Urgency::Planned { (planned_badge()) " " }
                    (trouble_badge(group.trouble)) " " (group.count) " × " (message(&group.reason, 200))
                }
                (table(&["Host", "State", "Entered", "Rack", "Tenant", "Details"], group.hosts.iter().map(row), ""))
                @if group.count > group.hosts.len() as u64 {
                    p {
                        a href=(self.filters.link("/attention", &only)) { "All " (hosts(group.count)) }
                        span.muted {
                            @if group.racks == 1 { ", in one rack" } @else if group.racks > 1 {
                                ", in " (group.racks) " racks"
                            }
                            ", " (group.with_tenant) " with a tenant"
                        }
                    }
                }
            }
        }
    }
}
