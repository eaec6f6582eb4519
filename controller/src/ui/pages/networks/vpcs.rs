//! The list of VPCs, with their security groups and peers.

use app::ops::network_state;
use fleet::{SiteCache, Used, VpcId};
use maud::{Markup, html};
use proto::site::Vpc;
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use super::group::state_badge;
use crate::{
    api::site::vpc_to_proto,
    ui::{
        list::{Layout, List, Row},
        order::{Columns, Order, natural_key},
        parts::{clipped, group_link, tenant_link, vpc_link},
        route::{Filters, link},
        sources::PageSources,
    },
};

const COLUMNS: Columns = &["name", "tenant", "vni"];

/// Peers that a row names.
const MAX_PEERS: usize = 8;

#[derive(Serialize)]
pub(in crate::ui::pages) struct ListedVpc {
    #[serde(flatten)]
    pub(super) vpc: Vpc,
    instances: usize,
}

impl ListedVpc {
    /// `None` if it has been deleted.
    pub(super) fn read(cache: &SiteCache, id: VpcId) -> Option<Self> {
        let hosts = cache.hosts_using(Used::Vpc(id));
        let instances = hosts.iter().filter_map(|record| record.instance.as_ref());
        let instances = instances.filter(|instance| instance.interfaces.iter().any(|port| port.vpc == id)).count();
        let networks = cache.networks();
        let mut vpc = vpc_to_proto(networks.vpc(id)?.clone(), &networks);
        network_state(cache.is_deleting_vpc(id)).clone_into(&mut vpc.state);
        vpc.peers.sort_by_cached_key(|peer| natural_key(peer));
        Some(Self { vpc, instances })
    }

    pub(super) fn prefixes(&self) -> String {
        let all = self.vpc.prefixes.iter().flat_map(|one| [one.prefix.as_str(), one.ipv6_prefix.as_str()]);
        all.filter(|prefix| !prefix.is_empty()).collect::<Vec<_>>().join(", ")
    }

    pub(super) fn instances_link(&self) -> Markup {
        html! { a href=(link("/instances", &[("vpc", &self.vpc.name)])) { (self.instances) } }
    }
}

pub(in crate::ui::pages) async fn load(sources: &PageSources, filters: Filters) -> Result<List<ListedVpc>, Status> {
    let (cache, order) = (sources.view().await?, Order::of(&filters, COLUMNS)?);
    let is_wanted = |vpc: &&fleet::Vpc| {
        filters.is_in("name", &vpc.name)
            && filters.allows("tenant", &vpc.tenant)
            && filters.allows("group", vpc.security_group.as_deref().unwrap_or_default())
    };
    let position = |vpc: &fleet::Vpc| match order.column {
        "tenant" => format!("{}\n{}", vpc.tenant, vpc.name),
        "vni" => vpc.vni.to_string(),
        _ => vpc.name.clone(),
    };
    let all: Vec<_> = cache.networks().vpcs().filter(is_wanted).map(|vpc| (position(vpc), vpc.id)).collect();
    let (page, next) = order.page(all, &filters, |(position, _)| position.clone())?;
    let rows = page.into_iter().filter_map(|(_, id)| ListedVpc::read(&cache, id)).collect();
    Ok(List { rows, summary: (), next, filters, order })
}

impl Row for ListedVpc {
    const LAYOUT: Layout = Layout {
        path: "/vpcs",
        title: "VPCs",
        key: "vpcs",
        heads: &["VPC", "Tenant", "Prefixes", "VNI", "Instances", "Security group", "Peers"],
        fields: &[("name", "Name", "blue"), ("tenant", "Tenant", "acme"), ("group", "Security group", "")],
        none: "There is no such VPC.",
    };

    type Summary = ();

    fn cells(&self, _: Timestamp) -> Markup {
        let vpc = &self.vpc;
        html! {
            td { (vpc_link(&vpc.name)) (state_badge(&vpc.state)) }
            td { (tenant_link(&vpc.tenant_organization_id)) }
            td { (clipped(&self.prefixes(), 120)) }
            td.number { (vpc.vni) }
            td.number { (self.instances_link()) }
            td { (group_link(&vpc.security_group)) }
            td {
                @for peer in vpc.peers.iter().take(MAX_PEERS) { (vpc_link(peer)) " " }
                @if vpc.peers.len() > MAX_PEERS { "and " (vpc.peers.len() - MAX_PEERS) " more" }
            }
        }
    }
}
