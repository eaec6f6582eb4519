//! What can be sold, and what is: the first part of the fleet's page.

use std::cmp::Reverse;

use maud::{Markup, html};
use proto::tenants::{InstanceType, ListTenantsRequest, Tenant};
use serde::Serialize;
use tonic::Status;

use crate::{
    api::{site_status, viewer},
    ui::{
        parts::{clipped, table, tenant_link},
        route::link,
        sources::PageSources,
    },
};

/// Tenants that are shown.
const LARGEST: usize = 8;

#[derive(Serialize)]
pub(super) struct Capacity {
    types: Vec<Offer>,
    /// Those with the most hosts.
    tenants: Vec<Tenant>,
    more_tenants: usize,
}

#[derive(Serialize)]
struct Offer {
    #[serde(flatten)]
    of: InstanceType,
    rented: u32,
}

fn hosts_of(tenant: &Tenant) -> u32 {
    tenant.hosts.values().sum()
}

impl Capacity {
    pub(super) async fn load(sources: &PageSources) -> Result<Self, Status> {
        let ops = sources.site.ops();
        let types = ops.instance_types(&viewer(), "").await.map_err(site_status)?;
        let mut tenants = ops.tenants(&viewer(), &ListTenantsRequest::default()).await.map_err(site_status)?.tenants;
        let offer =
            |of: InstanceType| Offer { rented: tenants.iter().filter_map(|one| one.hosts.get(&of.name)).sum(), of };
        let types = types.into_iter().map(offer).collect();
        tenants.sort_by_key(|tenant| Reverse(hosts_of(tenant)));
        let more_tenants = tenants.len().saturating_sub(LARGEST);
        tenants.truncate(LARGEST);
        Ok(Self { types, tenants, more_tenants })
    }

    pub(super) fn html(&self) -> Markup {
        let offer = |Offer { of, rented }: &Offer| {
            let selector = if of.name == fleet::Tenant::UNTYPED {
                "!instance_type".to_owned()
            } else {
                format!("instance_type={}", of.name)
            };
            html! {
                td { a href=(link("/hosts", &[("selector", &selector)])) { (clipped(&of.name, 64)) } }
                @for number in [of.gpus, *rented, of.free, of.largest_in_rack] { td.number { (number) } }
            }
        };
        let tenant = |one: &Tenant| {
            html! {
                td { (tenant_link(&one.name)) }
                td.number { (hosts_of(one)) }
                td.number { (one.gpus) }
                td.number { @if one.quota.is_empty() { "none" } @else { (one.quota.values().map(|count| u64::from(*count)).sum::<u64>()) } }
            }
        };
        html! {
            div.columns {
                section {
                    h2 { "Capacity" }
                    (table(&["Type", "GPUs each", "Rented", "Free", "Free in one rack"], self.types.iter().map(offer), "There are no hosts."))
                }
                section {
                    h2 { "Tenants" }
                    (table(&["Tenant", "Hosts", "GPUs", "Quota"], self.tenants.iter().map(tenant), "There are no tenants."))
                    @if self.more_tenants > 0 { p.muted { (self.more_tenants) " more: " code { "sitectl tenant list" } } }
                }
            }
        }
    }
}
