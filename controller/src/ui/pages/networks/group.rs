//! One security group, with its rules.

use app::ops::network_state;
use maud::{Markup, html};
use proto::site::{SecurityGroup, SecurityRule};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::{
    api::site::group_to_proto,
    ui::{
        parts::{badge, clipped, table, tenant_link},
        route::link,
        sources::PageSources,
        view::View,
    },
};

#[derive(Serialize)]
pub(in crate::ui::pages) struct GroupPage {
    #[serde(flatten)]
    group: SecurityGroup,
}

pub(in crate::ui::pages) async fn load(sources: &PageSources, name: &str) -> Result<GroupPage, Status> {
    let cache = sources.view().await?;
    let group = cache.networks().group(name).cloned();
    let group = group.ok_or_else(|| Status::not_found(format!("There is no security group `{name:.80}`.")))?;
    let state = network_state(cache.is_deleting_group(name)).to_owned();
    Ok(GroupPage { group: SecurityGroup { state, ..group_to_proto(group) } })
}

impl View for GroupPage {
    fn title(&self) -> String {
        format!("Security group {}", clipped(&self.group.name, 64))
    }

    fn html(&self, _: Timestamp) -> Markup {
        html! {
            section {
                dl {
                    dt { "Tenant" } dd { (tenant_link(&self.group.tenant_organization_id)) }
                    dt { "Used by" } dd { (users_links(&self.group.name)) (state_badge(&self.group.state)) }
                }
            }
            section { h2 { "Rules" } (rules_table(&self.group)) }
        }
    }
}

/// Marks a VPC or a group that is being deleted.
pub(super) fn state_badge(state: &str) -> Markup {
    html! { @if state == network_state(true) { " " (badge("late", state)) } }
}

/// Links to the VPCs and to the instances that have a group.
pub(super) fn users_links(group: &str) -> Markup {
    let list = |path: &str| link(path, &[("group", group)]);
    html! { a href=(list("/vpcs")) { "VPCs" } ", " a href=(list("/instances")) { "instances" } }
}

/// The rules of each direction, by priority.
pub(super) fn rules_table(group: &SecurityGroup) -> Markup {
    let mut rules: Vec<_> = group.rules.iter().collect();
    rules.sort_by_key(|rule| (rule.direction != "ingress", rule.priority));
    let end = |prefix: &str, ports: &str| {
        html! { (if prefix.is_empty() { "anywhere" } else { prefix }) @if !ports.is_empty() { " port " (ports) } }
    };
    let row = |rule: &SecurityRule| {
        html! {
            td { (clipped(&rule.id, 64)) }
            td { (badge(if rule.action == "permit" { "good" } else { "bad" }, &rule.action)) }
            td { (rule.direction) }
            td { (rule.protocol) @if rule.ipv6 { " over IPv6" } }
            td { (end(&rule.source, &rule.source_ports)) }
            td { (end(&rule.destination, &rule.destination_ports)) }
            td.number { (rule.priority) }
        }
    };
    let heads = ["Rule", "Action", "Direction", "Protocol", "From", "To", "Priority"];
    html! {
        (table(&heads, rules.into_iter().map(row), "It has no rules."))
        @if group.stateful_egress { p.muted { "Replies to the host's own traffic are permitted." } }
    }
}
