//! The list of the instances of tenants.

use fleet::{HostRecord, Instance, InstanceId, Networks, SiteCache};
use maud::{Markup, html};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::ui::{
    index::IndexEntry,
    order::{Columns, Order},
    parts::{ago, clipped, filter_form, host_link, instance_link, next_page, state_link, table, tenant_link, vpc_link},
    route::Filters,
    sources::PageSources,
    tenant_view::TenantView,
    view::{View, unavailable},
};

const COLUMNS: Columns = &["host", "name", "tenant", "created"];

#[derive(Serialize)]
pub(super) struct Instances {
    instances: Vec<ListedInstance>,
    /// `from` of the next page.
    next: String,
    #[serde(skip)]
    filters: Filters,
    #[serde(skip)]
    order: Order,
}

/// Without the instance's config, which can have the tenant's secrets.
#[derive(Serialize)]
struct ListedInstance {
    id: InstanceId,
    name: String,
    tenant: String,
    host: String,
    host_state: String,
    #[serde(flatten)]
    seen: TenantView,
    vpcs: Vec<String>,
    addresses: Vec<String>,
    created_at: String,
}

pub(super) async fn load(sources: &PageSources, filters: Filters) -> Result<Instances, Status> {
    let (cache, order) = (sources.store.cached().await.map_err(unavailable)?, Order::of(&filters, COLUMNS)?);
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
    let (mut instances, next) = index.page(order, filters.position(), row).await;
    for instance in &mut instances {
        instance.seen = TenantView::of(&sources.forge, instance.id).await?;
    }
    Ok(Instances { instances, next, filters, order })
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
        host_state: record.life.state.to_string(),
        seen: TenantView::default(),
        vpcs: vpcs.iter().map(|vpc| vpc.name.clone()).collect(),
        addresses: addresses.map(|address| address.to_string()).collect(),
        created_at: instance.created_at.to_string(),
    })
}

impl View for Instances {
    fn title(&self) -> String {
        "Instances".to_owned()
    }

    fn html(&self, now: Timestamp) -> Markup {
        let row = |instance: &ListedInstance| {
            html! {
                td { (instance_link(&instance.id.to_string(), &instance.name)) }
                td { (tenant_link(&instance.tenant)) }
                td.text { (instance.seen.html()) }
                td { (host_link(&instance.host)) }
                td { (state_link(&instance.host_state)) }
                td { @for vpc in &instance.vpcs { (vpc_link(vpc)) " " } }
                td { (clipped(&instance.addresses.join(", "), 120)) }
                td { (ago(&instance.created_at, now)) }
            }
        };
        let heads =
            ["Instance", "Tenant", "The tenant sees", "Host", "State of the host", "VPC", "Addresses", "Created"];
        let mut fields = vec![("tenant", "Tenant", "acme"), ("name", "Name", "web")];
        fields.extend(self.filters.given([("vpc", "VPC", ""), ("group", "Security group", ""), ("rack", "Rack", "")]));
        html! {
            (filter_form("/instances", &self.filters, &fields))
            section {
                (self.order.links("/instances", &self.filters))
                (table(&heads, self.instances.iter().map(row), "There is no such instance."))
            }
            (next_page("/instances", &self.filters, &self.next))
        }
    }
}
