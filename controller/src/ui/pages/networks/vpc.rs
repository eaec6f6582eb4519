//! One VPC: its prefixes, segments and peers, and the rules of its security group.

use maud::{Markup, html};
use proto::site::{SecurityGroup, Segment};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use super::{
    group::{rules_table, state_badge},
    vpcs::ListedVpc,
};
use crate::{
    api::site::group_to_proto,
    ui::{
        parts::{badge, clipped, group_link, table, tenant_link, vpc_link},
        route::link,
        sources::PageSources,
        view::View,
    },
};

#[derive(Serialize)]
pub(in crate::ui::pages) struct VpcPage {
    #[serde(flatten)]
    listed: ListedVpc,
    group: Option<SecurityGroup>,
}

pub(in crate::ui::pages) async fn load(sources: &PageSources, name: &str) -> Result<VpcPage, Status> {
    let cache = sources.view().await?;
    let id = cache.networks().find_vpc(name).map(|vpc| vpc.id);
    let listed = id.and_then(|id| ListedVpc::read(&cache, id));
    let listed = listed.ok_or_else(|| Status::not_found(format!("There is no VPC `{name:.80}`.")))?;
    let group = cache.networks().group(&listed.vpc.security_group).cloned().map(group_to_proto);
    Ok(VpcPage { listed, group })
}

impl View for VpcPage {
    fn title(&self) -> String {
        format!("VPC {}", clipped(&self.listed.vpc.name, 64))
    }

    fn html(&self, _: Timestamp) -> Markup {
        let vpc = &self.listed.vpc;
        let segment = |segment: &Segment| {
            html! {
                td { (clipped(&segment.name, 64)) @if segment.deleted { " " (badge("late", "being deleted")) } }
                td { (segment.prefixes.join(", ")) }
                td.number { (segment.vni) }
            }
        };
        html! {
            section {
                dl {
                    dt { "Tenant" } dd { (tenant_link(&vpc.tenant_organization_id)) }
                    dt { "Instances" } dd { (self.listed.instances_link()) }
                    dt { "Prefixes" } dd { (self.listed.prefixes()) " " a href=(link("/pools", &[("vpc", &vpc.name)])) { "Usage" } }
                    dt { "Peers" } dd { @if vpc.peers.is_empty() { "none" } @for peer in &vpc.peers { (vpc_link(peer)) " " } }
                    dt { "Virtualization" } dd { (vpc.virtualization) ", VNI " (vpc.vni) }
                    @if !vpc.routing_profile.is_empty() { dt { "Routing profile" } dd { (vpc.routing_profile) } }
                    dt { "Source check" } dd { (if vpc.source_check { "on" } else { "off" }) }
                    dt { "Id" } dd { code { (vpc.id) } (state_badge(&vpc.state)) }
                }
            }
            section {
                h2 { "Security group " (group_link(&vpc.security_group)) }
                @match &self.group {
                    Some(group) => { (rules_table(group)) }
                    None => { p.muted { "It has none. An instance can have its own." } }
                }
            }
            @if !vpc.segments.is_empty() {
                section { h2 { "Segments" } (table(&["Segment", "Prefixes", "VNI"], vpc.segments.iter().map(segment), "")) }
            }
        }
    }
}
