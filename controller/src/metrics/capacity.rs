//! What is sold, and what can be.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use app::ops::{OpError, Operations};
use prometheus_client::{
    metrics::{family::Family, gauge::Gauge},
    registry::Registry,
};
use proto::tenants::{InstanceType, ListTenantsRequest, RackCapacity, Reservation, Tenant, TenantRef};

use crate::{api::viewer, priority::run_apart};

/// How long a scrape waits for a count. A large site's takes longer, and is in the next scrape.
const PATIENCE: Duration = Duration::from_millis(500);

/// The last count of a site.
pub(crate) struct Capacity {
    ops: Operations,
    last: Arc<Mutex<Count>>,
}

#[derive(Default)]
struct Count {
    types: Vec<InstanceType>,
    racks: Vec<RackCapacity>,
    reservations: Vec<Reservation>,
    tenants: Vec<Tenant>,
}

impl Capacity {
    pub(crate) fn of(ops: Operations) -> Self {
        Self { ops, last: Arc::default() }
    }

    pub(super) async fn register(&self, registry: &mut Registry) {
        let (ops, last) = (self.ops.clone(), Arc::clone(&self.last));
        let counting = tokio::spawn(run_apart(Box::pin(async move {
            let types = ops.instance_types_detailed(&viewer(), "").await?;
            let tenants = ops.tenants_detailed(&viewer(), &ListTenantsRequest::default()).await?.tenants;
            let racks = ops.capacity_report(&viewer()).await?;
            let reservations = ops.reservations(&viewer(), &TenantRef::default()).await?.reservations;
            *last.lock().unwrap_or_else(PoisonError::into_inner) = Count { types, racks, reservations, tenants };
            Ok::<_, OpError>(())
        })));
        tokio::time::timeout(PATIENCE, counting).await.ok();
        let Count { types, racks, reservations, tenants } = &*self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let [free, together, hosts, quota, gpus] = [(); 5].map(|()| Family::<Vec<(&str, String)>, Gauge>::default());
        let set = |family: &Family<_, Gauge>, labels: &[(&'static str, &String)], value: u32| {
            let labels = labels.iter().map(|(name, value)| (*name, (*value).clone())).collect();
            family.get_or_create_owned(&labels).set(value.into());
        };
        for one in types {
            set(&free, &[("type", &one.name)], one.free);
            set(&together, &[("type", &one.name)], one.largest_in_rack);
        }
        for tenant in tenants {
            set(&gpus, &[("tenant", &tenant.name)], tenant.gpus);
            for (family, counts) in [(&hosts, &tenant.hosts), (&quota, &tenant.quota)] {
                counts
                    .iter()
                    .for_each(|(name, count)| set(family, &[("tenant", &tenant.name), ("type", name)], *count));
            }
        }
        let by_use = Family::<Vec<(&str, String)>, Gauge>::default();
        for rack in racks {
            for (name, hosts) in [
                ("rented", rack.rented),
                ("reserved", rack.reserved),
                ("free", rack.free),
                ("releasing", rack.releasing),
                ("busy", rack.busy),
                ("out_of_service", rack.out_of_service),
            ] {
                let labels = vec![("type", rack.r#type.clone()), ("use", name.to_owned())];
                by_use.get_or_create_owned(&labels).inc_by(hosts.into());
            }
        }
        let missing = Family::<Vec<(&str, String)>, Gauge>::default();
        for one in reservations.iter().filter(|one| one.state != "ended") {
            set(&missing, &[("reservation", &one.name), ("tenant", &one.tenant)], one.missing);
        }
        registry.register("capacity_hosts", "Hosts by type, and by their column in `sitectl capacity`", by_use);
        registry.register("reservation_hosts_missing", "Hosts that the site lacks for a reservation", missing);
        registry.register("hosts_free", "Hosts that any tenant can get now, by type", free);
        registry.register("hosts_free_in_one_rack", "The most of those in one rack", together);
        registry.register("tenant_hosts", "Hosts that a tenant has, by type", hosts);
        registry.register("tenant_quota", "Hosts that a tenant may have, by type", quota);
        registry.register("tenant_gpus", "GPUs in a tenant's hosts", gpus);
    }
}
