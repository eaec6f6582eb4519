//! One instance: what its tenant sees, its installation, its interfaces, and what it can reach.
//!
//! Nothing here holds the instance's config, which can have the tenant's secrets.

mod installation;
mod lookup;
mod reach;

use fleet::{Instance, Networks};
use maud::{Markup, html};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use self::{installation::OperatingSystem, reach::Reachability};
use crate::ui::{
    command::Command,
    parts::{ago, clipped, group_link, host_link, rack_link, state_link, table, tenant_link, vpc_link},
    route::Filters,
    sources::PageSources,
    tenant_view::TenantView,
    view::View,
};

#[derive(Serialize)]
pub(super) struct InstancePage {
    id: String,
    name: String,
    tenant: String,
    #[serde(flatten)]
    seen: TenantView,
    host: String,
    host_state: String,
    host_reason: String,
    rack: String,
    quarantined: bool,
    created_at: String,
    released_at: Option<String>,
    phoned_home_at: Option<String>,
    os: OperatingSystem,
    interfaces: Vec<Interface>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    infiniband: Vec<proto::site::FabricPort>,
    reach: Reachability,
    #[serde(skip)]
    filters: Filters,
}

#[derive(Serialize)]
struct Interface {
    /// Empty if the host has no DPU in its position.
    dpu: String,
    virtual_function: Option<u32>,
    addresses: Vec<String>,
    vpc: String,
    peers: Vec<String>,
    security_group: String,
}

pub(super) async fn load(sources: &PageSources, name: &str, filters: Filters) -> Result<InstancePage, Status> {
    let cache = sources.view().await?;
    let record = lookup::find(&cache, name).await?;
    let instance = record.instance.as_ref().ok_or_else(|| Status::not_found("The instance has been released."))?;
    let dpu = |position: u32| record.dpus.iter().find(|dpu| dpu.position == position).map(|dpu| dpu.name.clone());
    let interfaces = interfaces(instance, &cache.networks(), dpu);
    let seen = TenantView::of(&sources.forge, instance.id).await?;
    let reach = Reachability::of(sources, &cache, instance, &filters).await;
    let mut infiniband = super::infiniband::load(sources, record.host.id.as_str()).await?.ports;
    infiniband.retain(|port| !port.partition.is_empty());
    let current = cache.current(&record.host.id);
    let (summary, _) = sources.site.summary_and_alerts(current.as_ref().unwrap_or(&record));
    Ok(InstancePage {
        id: instance.id.to_string(),
        name: instance.metadata.name.clone(),
        tenant: instance.tenant.clone(),
        seen: seen.on(&summary),
        host: record.host.name.clone(),
        host_state: record.life.state.to_string(),
        host_reason: clipped(&summary.headline, 600),
        rack: record.host.rack.clone().unwrap_or_default(),
        quarantined: record.is_quarantined(),
        created_at: instance.created_at.to_string(),
        released_at: instance.deletion_requested_at.map(|at| at.to_string()),
        phoned_home_at: instance.phone_home_at.map(|at| at.to_string()),
        os: OperatingSystem::of(&record, instance),
        interfaces,
        infiniband,
        reach,
        filters,
    })
}

fn interfaces(instance: &Instance, networks: &Networks, dpu: impl Fn(u32) -> Option<String>) -> Vec<Interface> {
    let interfaces = instance.interfaces.iter().map(|port| {
        let vpc = networks.vpc(port.vpc);
        let peers = vpc.into_iter().flat_map(|vpc| &vpc.peers).filter_map(|peer| networks.vpc(*peer));
        let group = instance.own_group().or_else(|| vpc?.security_group.as_deref());
        Interface {
            dpu: dpu(port.dpu_position).unwrap_or_default(),
            virtual_function: port.function.virtual_function(),
            addresses: port.addresses().map(|address| address.to_string()).collect(),
            vpc: vpc.map(|vpc| vpc.name.clone()).unwrap_or_default(),
            peers: peers.map(|peer| peer.name.clone()).collect(),
            security_group: group.unwrap_or_default().to_owned(),
        }
    });
    interfaces.collect()
}

impl View for InstancePage {
    fn title(&self) -> String {
        format!("Instance {}", clipped(if self.name.is_empty() { &self.id } else { &self.name }, 64))
    }

    fn html(&self, now: Timestamp) -> Markup {
        let row = |port: &Interface| {
            html! {
                td { (port.addresses.join(", ")) }
                td { (host_link(&port.dpu)) @if let Some(number) = port.virtual_function { " VF " (number) } }
                td { (vpc_link(&port.vpc)) }
                td { @for peer in &port.peers { (vpc_link(peer)) " " } }
                td { (group_link(&port.security_group)) }
            }
        };
        let command = |words| Command::new(words).argument(&self.id);
        html! {
            p class={ "notice verdict " (self.seen.tone()) } {
                "The tenant sees " strong { (self.seen.actual_state) }
                @if !self.seen.state_details.is_empty() { ": " (self.seen.state_details) }
            }
            div { @if self.quarantined { p.notice.held { "Its host is quarantined." } } }
            div.columns {
                section { h2 { "Instance" } (self.facts(now)) }
                section {
                    h2 { "Commands" }
                    (command("instance show").html("The same in a terminal"))
                    (command("instance history").html("Who changed it"))
                    (Command::new("host explain").argument(&self.host).html("What its host waits for"))
                }
            }
            section {
                h2 { "Interfaces" }
                (table(&["Addresses", "DPU", "VPC", "Peers", "Security group"], self.interfaces.iter().map(row), "None."))
            }
            div { @if !self.infiniband.is_empty() { section { h2 { "InfiniBand" } (super::infiniband::ports(&self.infiniband, "")) } } }
            section { h2 { "What it can reach" } (self.reach.html(&format!("/instances/{}", self.id), &self.filters)) }
        }
    }
}

impl InstancePage {
    fn facts(&self, now: Timestamp) -> Markup {
        html! {
            dl {
                dt { "Tenant" } dd { (tenant_link(&self.tenant)) }
                dt { "Host" } dd { (host_link(&self.host)) @if !self.rack.is_empty() { " in rack " (rack_link(&self.rack)) } }
                dt { "Its state" } dd { (state_link(&self.host_state)) div { (self.host_reason) } }
                @if !self.seen.public_addresses.is_empty() {
                    dt { "Public addresses" } dd { (self.seen.public_addresses.join(", ")) }
                }
                dt { "Created" } dd { (ago(&self.created_at, now)) }
                @if let Some(at) = &self.released_at { dt { "Released" } dd { (ago(at, now)) } }
                (self.os.html())
                @if let Some(at) = &self.phoned_home_at { dt { "Phoned home" } dd { (ago(at, now)) } }
                dt { "Id" } dd { code { (self.id) } }
            }
        }
    }
}
