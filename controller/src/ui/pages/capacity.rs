//! What can be sold, and what is: the first part of the fleet's page.

use std::cmp::Reverse;

use maud::{Markup, html};
use proto::tenants::{InstanceType, RackCapacity, Tenant};
use serde::Serialize;

use super::tenants::hosts_of;
use crate::ui::{
    census::Census,
    parts::{clipped, table, tenant_link},
    route::link,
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
    /// This includes those that are being released.
    rented: u32,
    /// These are the counts of `sitectl capacity`, for all racks together.
    hosts: RackCapacity,
}

fn in_all_racks(census: &Census, instance_type: &str) -> RackCapacity {
    let mut all = RackCapacity { r#type: instance_type.to_owned(), ..RackCapacity::default() };
    for rack in census.capacity.iter().filter(|rack| rack.r#type == instance_type) {
        all.hosts += rack.hosts;
        all.rented += rack.rented;
        all.reserved += rack.reserved;
        all.free += rack.free;
        all.releasing += rack.releasing;
        all.busy += rack.busy;
        all.out_of_service += rack.out_of_service;
    }
    all
}

impl Capacity {
    pub(super) fn of(census: &Census) -> Self {
        let rented = |name: &str| census.tenants.iter().filter_map(|tenant| tenant.hosts.get(name)).sum();
        let mut tenants = Vec::from_iter(&census.tenants);
        tenants.sort_by_cached_key(|tenant| Reverse(hosts_of(tenant)));
        Self {
            types: census
                .types
                .iter()
                .map(|of| Offer { rented: rented(&of.name), hosts: in_all_racks(census, &of.name), of: of.clone() })
                .collect(),
            more_tenants: tenants.len().saturating_sub(LARGEST),
            tenants: tenants.into_iter().take(LARGEST).cloned().collect(),
        }
    }

    pub(super) fn html(&self) -> Markup {
        let offer = |Offer { of, hosts, .. }: &Offer| {
            let selector = if of.name == fleet::Tenant::UNTYPED {
                "!instance_type".to_owned()
            } else {
                format!("instance_type={}", of.name)
            };
            html! {
                td { a href=(link("/hosts", &[("selector", &selector)])) { (clipped(&of.name, 64)) } }
                @for number in [of.gpus, hosts.rented, hosts.reserved, hosts.free, of.largest_in_rack, hosts.releasing, hosts.busy, hosts.out_of_service] { td.number { (number) } }
            }
        };
        let tenant = |one: &Tenant| {
            html! {
                td { (tenant_link(&one.name)) }
                td.number { (hosts_of(one)) }
                td.number { (one.gpus) }
                td.number { @if one.quota.is_empty() { "unlimited" } @else { (one.quota.values().map(|count| u64::from(*count)).sum::<u64>()) } }
            }
        };
        html! {
            div.columns {
                section {
                    h2 { "Capacity" }
                    (table(&["Type", "GPUs each", "Rented", "Reserved", "Free", "Free in one rack", "Releasing", "Busy", "Out of service"], self.types.iter().map(offer), "There are no hosts."))
                }
                section {
                    h2 { "Tenants" }
                    (table(&["Tenant", "Hosts", "GPUs", "Quota"], self.tenants.iter().map(tenant), "There are no tenants."))
                    @if self.more_tenants > 0 { p { a href="/tenants?sort=hosts" { (self.more_tenants) " more" } } }
                }
            }
        }
    }
}
