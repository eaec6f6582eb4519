//! The list of the instances of tenants.

use fleet::{HostRecord, Instance, InstanceId, Networks, SiteCache};
use maud::{Markup, html};
use proto::MachineId;
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::ui::{
    index::IndexEntry,
    list::{Layout, List, Row},
    order::{Columns, Order},
    parts::{ago, clipped, host_link, instance_link, state_link, tenant_link, vpc_link},
    route::Filters,
    sources::PageSources,
    tenant_view::TenantView,
};

const COLUMNS: Columns = &["host", "name", "tenant", "created"];

/// Without the instance's config, which can have the tenant's secrets.
#[derive(Serialize)]
pub(super) struct ListedInstance {
    id: InstanceId,
    name: String,
    tenant: String,
    host: String,
    #[serde(skip)]
    host_id: MachineId,
    host_state: String,
    #[serde(flatten)]
    seen: TenantView,
    vpcs: Vec<String>,
    addresses: Vec<String>,
    created_at: String,
}

pub(super) async fn load(sources: &PageSources, filters: Filters) -> Result<List<ListedInstance>, Status> {
    let (cache, order) = (sources.view().await?, Order::of(&filters, COLUMNS)?);
    let build = move |cache: &SiteCache| entries(cache, order.column);
    let index = sources.indexes.get(("instances", order.column), &cache, build).await?;
    let row = |entry: &IndexEntry| {
        let record = cache.host(&entry.machine)?;
        let instance = record.instance.as_ref()?;
        let is_wanted = filters.allows("tenant", &instance.tenant)
            && filters.allows("rack", record.host.rack.as_deref().unwrap_or_default())
            && filters.is_in("name", &instance.metadata.name);
        is_wanted.then(|| listed(&record, instance, &cache.networks(), &filters))?
    };
    let (mut rows, next) = index.page(order, filters.position(), row).await;
    for instance in &mut rows {
        instance.seen = TenantView::of(&sources.forge, instance.id).await?;
        if let Some(record) = cache.current(&instance.host_id) {
            instance.seen = instance.seen.clone().on(&sources.site.summary_and_alerts(&record).0);
        }
    }
    Ok(List { rows, summary: (), next, filters, order })
}

fn entries(cache: &SiteCache, column: &str) -> Vec<IndexEntry> {
    let entry = |record: &HostRecord| {
        let instance = record.instance.as_ref()?;
        let value = match column {
            "name" => Some(instance.metadata.name.clone()),
            "tenant" => Some(instance.tenant.clone()),
            "created" => Some(instance.created_at.micros().to_string()),
            _ => None,
        };
        Some(IndexEntry::new(value, &record.host.name, &record.host.id))
    };
    cache.after("").filter_map(|record| entry(&record)).collect()
}

/// `None` if the filters `vpc` or `group` exclude it.
fn listed(record: &HostRecord, instance: &Instance, networks: &Networks, filters: &Filters) -> Option<ListedInstance> {
    let mut vpcs: Vec<_> = instance.interfaces.iter().filter_map(|port| networks.vpc(port.vpc)).collect();
    vpcs.sort_by(|one, other| one.name.cmp(&other.name));
    vpcs.dedup_by_key(|vpc| vpc.id);
    let (vpc, group) = (filters.get("vpc"), filters.get("group"));
    let is_in_vpc = vpc.is_empty() || vpcs.iter().any(|own| own.name == vpc);
    let has_group = group.is_empty()
        || vpcs.iter().any(|own| instance.own_group().or(own.security_group.as_deref()) == Some(group));
    let addresses = instance.interfaces.iter().flat_map(|port| port.addresses());
    (is_in_vpc && has_group).then(|| ListedInstance {
        id: instance.id,
        name: instance.metadata.name.clone(),
        tenant: instance.tenant.clone(),
        host: record.host.name.clone(),
        host_id: record.host.id.clone(),
        host_state: record.life.state.to_string(),
        seen: TenantView::default(),
        vpcs: vpcs.iter().map(|vpc| vpc.name.clone()).collect(),
        addresses: addresses.map(|address| address.to_string()).collect(),
        created_at: instance.created_at.to_string(),
    })
}

impl Row for ListedInstance {
    const LAYOUT: Layout = Layout {
        path: "/instances",
        title: "Instances",
        key: "instances",
        heads: &["Instance", "Tenant", "The tenant sees", "Host", "State of the host", "VPC", "Addresses", "Created"],
        fields: &[
            ("tenant", "Tenant", "acme"),
            ("name", "Name", "web"),
            ("vpc", "VPC", ""),
            ("group", "Security group", ""),
            ("rack", "Rack", ""),
        ],
        none: "There is no such instance.",
    };

    type Summary = ();

    fn cells(&self, now: Timestamp) -> Markup {
        html! {
            td { (instance_link(&self.id.to_string(), &self.name)) }
            td { (tenant_link(&self.tenant)) }
            td.text { (self.seen.html()) }
            td { (host_link(&self.host)) }
            td { (state_link(&self.host_state)) }
            td { @for vpc in &self.vpcs { (vpc_link(vpc)) " " } }
            td { (clipped(&[self.addresses.as_slice(), &self.seen.public_addresses].concat().join(", "), 120)) }
            td { (ago(&self.created_at, now)) }
        }
    }
}
