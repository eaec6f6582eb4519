//! The list of VPCs, with their security groups and peers.

use fleet::{SiteCache, Used, VpcId};
use maud::{Markup, html};
use proto::site::Vpc;
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::{
    api::site::vpc_to_proto,
    ui::{
        order::{Columns, Order, natural_key},
        parts::{ROWS, clipped, filter_form, group_link, next_page, next_row, table, tenant_link, vpc_link},
        route::{Filters, link},
        sources::PageSources,
        view::{View, unavailable},
    },
};

const COLUMNS: Columns = &["name", "tenant", "vni"];

/// Peers that a row names.
const MAX_PEERS: usize = 8;

#[derive(Serialize)]
pub(in crate::ui::pages) struct Vpcs {
    vpcs: Vec<ListedVpc>,
    /// `from` of the next page.
    next: String,
    #[serde(skip)]
    filters: Filters,
    #[serde(skip)]
    order: Order,
}

#[derive(Serialize)]
pub(super) struct ListedVpc {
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

pub(in crate::ui::pages) async fn load(sources: &PageSources, filters: Filters) -> Result<Vpcs, Status> {
    let (cache, order) = (sources.store.cached().await.map_err(unavailable)?, Order::of(&filters, COLUMNS)?);
    let from = filters.number("from")?;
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
    let mut all: Vec<_> = cache.networks().vpcs().filter(is_wanted).map(|vpc| (position(vpc), vpc.id)).collect();
    order.sort(&mut all, |(position, _)| position.clone());
    let vpcs = all.iter().skip(from).take(ROWS).filter_map(|(_, id)| ListedVpc::read(&cache, *id)).collect();
    Ok(Vpcs { vpcs, next: next_row(from, all.len()), filters, order })
}

impl View for Vpcs {
    fn title(&self) -> String {
        "VPCs".to_owned()
    }

    fn html(&self, _: Timestamp) -> Markup {
        let row = |listed: &ListedVpc| {
            let vpc = &listed.vpc;
            html! {
                td { (vpc_link(&vpc.name)) }
                td { (tenant_link(&vpc.tenant_organization_id)) }
                td { (clipped(&listed.prefixes(), 120)) }
                td.number { (vpc.vni) }
                td.number { (listed.instances_link()) }
                td { (group_link(&vpc.security_group)) }
                td {
                    @for peer in vpc.peers.iter().take(MAX_PEERS) { (vpc_link(peer)) " " }
                    @if vpc.peers.len() > MAX_PEERS { "and " (vpc.peers.len() - MAX_PEERS) " more" }
                }
            }
        };
        let heads = ["VPC", "Tenant", "Prefixes", "VNI", "Instances", "Security group", "Peers"];
        let mut fields = vec![("name", "Name", "blue"), ("tenant", "Tenant", "acme")];
        fields.extend(self.filters.given([("group", "Security group", "")]));
        html! {
            (filter_form("/vpcs", &self.filters, &fields))
            section {
                (self.order.links("/vpcs", &self.filters))
                (table(&heads, self.vpcs.iter().map(row), "There is no such VPC."))
            }
            (next_page("/vpcs", &self.filters, &self.next))
            p { a href="/security-groups" { "All security groups" } }
        }
    }
}
